//! Counts the unanswered calls that the linearizability search has placed in a linearization.
//!
//! An *unanswered* call got no response, so it may or may not have taken effect. Unanswered calls
//! with the same operation and arguments are interchangeable. They form a *class*, and each class
//! has one count.

/// A multiset of classes, stored as `(class, count)` pairs that are sorted by class. A class
/// without a pair has a count of zero.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ClassCounts(Vec<(u32, u32)>);

impl ClassCounts {
    /// Returns the count of a class.
    pub(super) fn get(&self, class: u32) -> u32 {
        self.position(class).map_or(0, |index| self.0[index].1)
    }

    /// Adds `amount` to the count of a class.
    pub(super) fn add(&mut self, class: u32, amount: u32) {
        self.update(class, |count| count + amount);
    }

    /// Raises the count of a class to at least `minimum`.
    pub(super) fn raise(&mut self, class: u32, minimum: u32) {
        self.update(class, |count| count.max(minimum));
    }

    /// Removes the classes for which `keep` returns `false`.
    pub(super) fn retain(&mut self, keep: impl Fn(u32) -> bool) {
        self.0.retain(|&(class, _)| keep(class));
    }

    /// Returns whether every count is at most the corresponding count in `other`.
    pub(super) fn is_subset_of(&self, other: &ClassCounts) -> bool {
        self.iter().all(|(class, count)| count <= other.get(class))
    }

    /// Returns the sum of all counts.
    pub(super) fn total(&self) -> u32 {
        self.iter().map(|(_, count)| count).sum()
    }

    /// Returns each class with its count, in ascending order of class.
    pub(super) fn iter(&self) -> impl Iterator<Item = (u32, u32)> {
        self.0.iter().copied()
    }

    /// Returns the index of the class's pair, or `Err` with the index at which to insert that pair.
    fn position(&self, class: u32) -> Result<usize, usize> {
        self.0.binary_search_by_key(&class, |&(class, _)| class)
    }

    fn update(&mut self, class: u32, new_count: impl Fn(u32) -> u32) {
        match self.position(class) {
            Ok(index) => self.0[index].1 = new_count(self.0[index].1),
            Err(index) => match new_count(0) {
                0 => {}
                count => self.0.insert(index, (class, count)),
            },
        }
    }
}
