//! The in-memory replicated log. A snapshot may replace a prefix of the log. Section and figure numbers refer to the
//! Raft paper.

use crate::message::{Appended, Command, Entry, Index, Term, Voters};

/// The log entries after `last_included_index`. A snapshot replaces the entries up to and including that index.
#[derive(Clone, Debug)]
pub struct Log<C> {
    last_included_index: Index,
    last_included_term: Term,
    /// The element at position *i* has index `last_included_index + 1 + i`.
    entries: Vec<Entry<C>>,
    /// The configurations (sets of voters) that occur in `entries`, oldest first. Each is paired with the index of its
    /// entry.
    configurations: Vec<(Index, Voters)>,
}

impl<C> Default for Log<C> {
    fn default() -> Self {
        Self {
            last_included_index: 0,
            last_included_term: 0,
            entries: Vec::new(),
            configurations: Vec::new(),
        }
    }
}

impl<C: Clone> Log<C> {
    /// Returns the index of the last entry, even if the snapshot has replaced that entry. Returns 0 for a new log.
    pub fn last_index(&self) -> Index {
        self.last_included_index + self.entries.len() as Index
    }

    /// Returns the term of the last entry, even if the snapshot has replaced that entry. Returns 0 for a new log.
    pub fn last_term(&self) -> Term {
        self.entries
            .last()
            .map_or(self.last_included_term, |entry| entry.term)
    }

    /// Returns the index of the last entry that the snapshot replaces, or 0 if there is no snapshot.
    pub fn last_included_index(&self) -> Index {
        self.last_included_index
    }

    /// Returns the entries after the snapshot.
    pub fn entries(&self) -> &[Entry<C>] {
        &self.entries
    }

    /// Returns the entry at an index, if the log has it.
    pub(crate) fn get(&self, index: Index) -> Option<&Entry<C>> {
        let position = index.checked_sub(self.last_included_index + 1)?;
        self.entries.get(usize::try_from(position).ok()?)
    }

    /// Returns the term of the entry at `index`. Returns `None` if `index` is beyond the end of the log, or is less
    /// than `last_included_index`.
    pub fn term_at(&self, index: Index) -> Option<Term> {
        if index == self.last_included_index {
            return Some(self.last_included_term);
        }
        self.get(index).map(|entry| entry.term)
    }

    /// Returns the last configuration at or before `index`, together with the index of its entry. Returns `None` if
    /// there is no such configuration after the snapshot.
    pub(crate) fn configuration_at(&self, index: Index) -> Option<&(Index, Voters)> {
        self.configurations
            .iter()
            .rev()
            .find(|(entry_index, _)| *entry_index <= index)
    }

    /// Returns as many entries from `index` onward as fit in `max_bytes`. The first entry is always included, even if
    /// it is too large.
    pub(crate) fn entries_from(&self, index: Index, max_bytes: usize) -> Vec<Entry<C>>
    where
        C: Command,
    {
        let start = index.saturating_sub(self.last_included_index + 1) as usize;
        let mut total_bytes = 0;
        let fits = |entry: &&Entry<C>| {
            let bytes_before = total_bytes;
            total_bytes += entry.command.as_ref().map_or(0, Command::size_bytes);
            bytes_before == 0 || total_bytes <= max_bytes
        };
        let rest = self.entries.get(start..).unwrap_or_default();
        rest.iter().take_while(fits).cloned().collect()
    }

    /// Stores an entry at its index and removes all later entries.
    ///
    /// # Panics
    ///
    /// Panics if the entry would leave a gap or if the snapshot already covers its index.
    pub(crate) fn store(&mut self, entry: Entry<C>) {
        let position = entry
            .index
            .checked_sub(self.last_included_index + 1)
            .expect("entries in the snapshot are never replaced") as usize;
        assert!(position <= self.entries.len(), "a log has no gaps");
        self.entries.truncate(position);
        while self
            .configurations
            .pop_if(|(index, _)| *index >= entry.index)
            .is_some()
        {}
        let configuration = entry.voters.iter().cloned();
        self.configurations
            .extend(configuration.map(|voters| (entry.index, voters)));
        self.entries.push(entry);
    }

    /// Removes the entries that a new snapshot covers. If the log has an entry with the given index and term, the
    /// entries after it are kept. Otherwise the whole log is discarded (Figure 13, rules 6 and 7).
    pub(crate) fn compact(&mut self, last_included_index: Index, last_included_term: Term) {
        if last_included_index <= self.last_included_index {
            return;
        }
        if self.term_at(last_included_index) == Some(last_included_term) {
            let included_count = (last_included_index - self.last_included_index) as usize;
            self.entries.drain(..included_count);
            self.configurations
                .retain(|(index, _)| *index > last_included_index);
        } else {
            self.entries.clear();
            self.configurations.clear();
        }
        self.last_included_index = last_included_index;
        self.last_included_term = last_included_term;
    }

    /// Performs Raft's consistency check: the log must contain an entry with this index and term.
    ///
    /// # Errors
    ///
    /// Returns `Appended::Conflict` if the log has no such entry. If the entry at that index has a conflicting term,
    /// the error contains the index at which the conflicting term begins. The leader can then back up by a whole term
    /// per rejection, instead of by one entry (end of §5.3).
    pub(crate) fn check(&self, prev_log_index: Index, prev_log_term: Term) -> Result<(), Appended> {
        let (term, index) = match self.term_at(prev_log_index) {
            Some(term) if term == prev_log_term => return Ok(()),
            // The snapshot covers this index. A snapshot includes only committed entries, and every leader has all
            // committed entries, so the logs must match here.
            None if prev_log_index < self.last_included_index => return Ok(()),
            None => (None, self.last_index() + 1),
            Some(term) => (Some(term), self.first_index_of_term(term)),
        };
        Err(Appended::Conflict {
            prev_log_index,
            term,
            index,
        })
    }

    /// Returns the index of the last entry in `term`, or `None` if the log has no entry in that term.
    pub(crate) fn last_index_of_term(&self, term: Term) -> Option<Index> {
        let end = self.entries.partition_point(|entry| entry.term <= term);
        let last = self.last_included_index + end as Index;
        (self.term_at(last) == Some(term)).then_some(last)
    }

    /// Returns the index of the first entry in `term`. If the snapshot has replaced that entry, returns the first index
    /// after the snapshot.
    fn first_index_of_term(&self, term: Term) -> Index {
        let earlier_count = self.entries.partition_point(|entry| entry.term < term);
        self.last_included_index + 1 + earlier_count as Index
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Command for char {
        fn size_bytes(&self) -> usize {
            1
        }
    }

    /// Returns a log with one entry per element of `terms`, starting at index 1.
    fn log(terms: &[Term]) -> Log<char> {
        let mut log = Log::default();
        for (index, &term) in (1..).zip(terms) {
            let command = Some('x');
            log.store(Entry {
                index,
                term,
                command,
                voters: None,
            });
        }
        log
    }

    fn terms(log: &Log<char>) -> Vec<Term> {
        log.entries().iter().map(|entry| entry.term).collect()
    }

    fn conflict(prev_log_index: Index, term: Option<Term>, index: Index) -> Result<(), Appended> {
        Err(Appended::Conflict {
            prev_log_index,
            term,
            index,
        })
    }

    #[test]
    fn storing_an_entry_truncates_later_entries() {
        let mut log = log(&[1, 1, 2, 2]);
        log.store(Entry {
            index: 2,
            term: 3,
            command: None,
            voters: None,
        });
        assert_eq!(terms(&log), [1, 3]);
    }

    #[test]
    fn configuration_is_removed_with_its_entry() {
        let configuration = |index, term| Entry {
            index,
            term,
            command: None,
            voters: Some(Voters::from([])),
        };
        let configuration_index = |log: &Log<char>, index| Some(log.configuration_at(index)?.0);
        let mut log = log(&[1]);
        log.store(configuration(2, 1));
        log.store(configuration(3, 1));
        assert_eq!(
            [1, 2, 9].map(|index| configuration_index(&log, index)),
            [None, Some(2), Some(3)]
        );
        let mut compacted = log.clone();
        compacted.compact(2, 1);
        assert_eq!(
            [2, 3].map(|index| configuration_index(&compacted, index)),
            [None, Some(3)]
        );
        log.store(Entry {
            voters: None,
            ..configuration(3, 2)
        });
        assert_eq!(configuration_index(&log, 9), Some(2));
    }

    #[test]
    fn conflict_reports_first_index_of_conflicting_term() {
        let log = log(&[1, 1, 4, 4, 4]);
        assert_eq!(log.check(5, 6), conflict(5, Some(4), 3));
        assert_eq!(log.check(9, 6), conflict(9, None, 6));
        assert_eq!(log.check(2, 1), Ok(()));
        assert_eq!(log.check(0, 0), Ok(()));
    }

    #[test]
    fn last_index_of_term_considers_the_snapshot_boundary() {
        let mut log = log(&[1, 1, 4, 4, 6]);
        assert_eq!(log.last_index_of_term(4), Some(4));
        assert_eq!(log.last_index_of_term(5), None);
        log.compact(4, 4);
        assert_eq!(log.last_index_of_term(4), Some(4));
        assert_eq!(log.last_index_of_term(1), None);
    }

    #[test]
    fn compaction_keeps_later_entries_only_if_terms_agree() {
        let mut matching_log = log(&[1, 1, 2, 2]);
        matching_log.compact(2, 1);
        assert_eq!(
            (terms(&matching_log), matching_log.last_index()),
            (vec![2, 2], 4)
        );
        let mut conflicting_log = log(&[1, 1, 2, 2]);
        conflicting_log.compact(3, 3);
        assert!(conflicting_log.entries().is_empty());
        assert_eq!(
            (conflicting_log.last_index(), conflicting_log.last_term()),
            (3, 3)
        );
        let mut short_log = log(&[1]);
        short_log.compact(7, 2);
        assert_eq!((short_log.last_index(), short_log.term_at(6)), (7, None));
    }

    #[test]
    fn entries_inside_snapshot_never_conflict() {
        let mut log = log(&[1, 1, 2, 2]);
        log.compact(3, 2);
        assert_eq!(log.check(1, 9), Ok(()));
        assert_eq!(log.check(3, 2), Ok(()));
        assert_eq!(log.check(4, 3), conflict(4, Some(2), 4));
    }

    #[test]
    fn byte_limit_always_allows_one_entry() {
        let log = log(&[1, 1, 1, 1]);
        assert_eq!(log.entries_from(2, 2).len(), 2);
        assert_eq!(log.entries_from(2, 0).len(), 1);
        assert_eq!(log.entries_from(5, 100).len(), 0);
    }
}
