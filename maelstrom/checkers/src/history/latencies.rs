//! Computes operation latencies and their quantiles.

use std::time::Duration;

use super::History;

/// Returns a quantile of `sorted`, or `None` if the slice is empty. `sorted` must be in ascending order, and `quantile`
/// must be between 0 and 1. The result is the element at index `len * quantile`. As in Maelstrom, that index is rounded
/// down. A `quantile` of 1 selects the last element.
pub fn quantile<T: Copy>(sorted: &[T], quantile: f64) -> Option<T> {
    let last = sorted.len().checked_sub(1)?;
    let rank = (sorted.len() as f64 * quantile) as usize;
    Some(sorted[rank.min(last)])
}

/// The latencies of operations, stored as nanoseconds in ascending order.
#[derive(Clone, Debug)]
pub struct Latencies(Vec<u64>);

impl Latencies {
    /// Returns a [`quantile`] of the latencies, or `None` if there are no operations.
    pub fn quantile(&self, fraction: f64) -> Option<Duration> {
        quantile(&self.0, fraction).map(Duration::from_nanos)
    }

    /// Returns a [`quantile`] of the latencies in milliseconds, or `None` if there are no
    /// operations.
    pub fn quantile_ms(&self, fraction: f64) -> Option<f64> {
        Some(self.quantile(fraction)?.as_secs_f64() * 1000.0)
    }

    /// Returns the number of operations.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether there are no operations.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl History {
    /// Returns the latencies of successful (`ok`) operations. If `f` is given, only operations with that function name
    /// are included.
    pub fn ok_latencies(&self, f: Option<&str>) -> Latencies {
        let matching_groups = self
            .latencies
            .iter()
            .filter(|(name, _)| f.is_none_or(|f| *name == f));
        let mut latencies: Vec<u64> = matching_groups
            .flat_map(|(_, nanos)| nanos)
            .copied()
            .collect();
        latencies.sort_unstable();
        Latencies(latencies)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantile_rounds_rank_down() {
        let quantile_at = |fraction| quantile(&[1, 2, 3, 4], fraction);
        assert_eq!(
            [0.0, 0.49, 0.5, 1.0].map(quantile_at),
            [1, 2, 3, 4].map(Some)
        );
        assert_eq!(quantile::<u32>(&[], 0.5), None);
    }
}
