//! Implements delta debugging. Given a list that makes a test fail, it searches for a shorter list that still does. The
//! search tries to remove progressively smaller chunks of the list. If the test still fails without a chunk, the chunk
//! stays removed. See Zeller and Hildebrandt, "Simplifying and isolating failure-inducing input", 2002.

/// The outcome of testing a shorter list.
pub(super) enum TestOutcome<T> {
    /// The test still fails. The vector contains the items that the test actually used. The test may ignore some of its
    /// input.
    Fails(Vec<T>),
    /// The original failure is gone. A test that now fails in a different way also counts as passing.
    Passes,
    /// The test did not run because the search has used up its budget. The search must end.
    OutOfBudget,
}

/// Shrinks `items`, and returns the shortest list on which the test failed. The chunk size starts at half the length of
/// the list, and is halved until it reaches 1. At each size, the function goes through the list once, from front to
/// back.
pub(super) fn delta_debug<T: Clone>(
    mut items: Vec<T>,
    mut test: impl FnMut(Vec<T>) -> TestOutcome<T>,
) -> Vec<T> {
    let mut chunk_size = items.len();
    loop {
        chunk_size = chunk_size.div_ceil(2);
        // Count the untried items at the end of the list instead of storing an index. An index could go stale, because
        // `TestOutcome::Fails` may also omit items that precede the chunk.
        let mut untried_count = items.len();
        while untried_count > 0 {
            let start = items.len() - untried_count;
            let end = items.len().min(start + chunk_size);
            untried_count = items.len() - end;
            match test([&items[..start], &items[end..]].concat()) {
                TestOutcome::Fails(remaining_items) => items = remaining_items,
                TestOutcome::Passes => {}
                TestOutcome::OutOfBudget => return items,
            }
            untried_count = untried_count.min(items.len());
        }
        if chunk_size <= 1 {
            return items;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn irrelevant_items_are_removed() {
        let shortest_list = delta_debug((0..37).collect(), |remaining_items| {
            if [3, 4, 29].iter().all(|item| remaining_items.contains(item)) {
                TestOutcome::Fails(remaining_items)
            } else {
                TestOutcome::Passes
            }
        });
        assert_eq!(shortest_list, [3, 4, 29]);
    }

    #[test]
    fn last_failing_list_is_returned_when_the_budget_runs_out() {
        let mut outcomes = [TestOutcome::Fails(vec![6, 7]), TestOutcome::OutOfBudget].into_iter();
        let shortest_list = delta_debug((0..8).collect(), |_| outcomes.next().unwrap());
        assert_eq!(shortest_list, [6, 7]);
    }
}
