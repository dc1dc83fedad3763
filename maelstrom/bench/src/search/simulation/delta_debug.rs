//! Delta debugging: removes ever smaller chunks from a list, for as long as the rest still fails (Zeller and
//! Hildebrandt, "Simplifying and isolating failure-inducing input", 2002).

/// The outcome of testing a shorter list.
pub(super) enum Tested<T> {
    /// The list still fails. Contains the items that the test actually used.
    Fails(Vec<T>),
    /// The list no longer fails in the same way.
    Passes,
    /// The list was not tested, and the search must end.
    OutOfBudget,
}

/// Returns the shortest failing sublist of `items` that one pass finds. The pass removes halves first and single items
/// last, each time from the front of the list to its back.
pub(super) fn delta_debug<T: Clone>(
    mut items: Vec<T>,
    mut test: impl FnMut(Vec<T>) -> Tested<T>,
) -> Vec<T> {
    let mut size = items.len();
    loop {
        size = size.div_ceil(2);
        // Track the position as a distance from the end of the list, because a test may also drop items that precede
        // the chunk.
        let mut untried = items.len();
        while untried > 0 {
            let start = items.len() - untried;
            let end = items.len().min(start + size);
            untried = items.len() - end;
            match test([&items[..start], &items[end..]].concat()) {
                Tested::Fails(rest) => items = rest,
                Tested::Passes => {}
                Tested::OutOfBudget => return items,
            }
            untried = untried.min(items.len());
        }
        if size <= 1 {
            return items;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_items_that_cause_the_failure_remain() {
        let shortest = delta_debug((0..37).collect(), |rest| {
            if [3, 4, 29].iter().all(|item| rest.contains(item)) {
                Tested::Fails(rest)
            } else {
                Tested::Passes
            }
        });
        assert_eq!(shortest, [3, 4, 29]);
    }

    #[test]
    fn search_without_budget_keeps_the_last_failing_list() {
        let mut outcomes = [Tested::Fails(vec![6, 7]), Tested::OutOfBudget].into_iter();
        let shortest = delta_debug((0..8).collect(), |_| outcomes.next().unwrap());
        assert_eq!(shortest, [6, 7]);
    }
}
