//! Plots the distribution of one or more groups of samples. Each group gets a cumulative distribution curve, a
//! histogram and a box plot. All groups share the same axes.

use super::plot::{COLORS, Layer, Plot, Scale, Series};
use crate::chart::Group;
use crate::history::quantile;

/// The number of bins in a histogram.
const BIN_COUNT: usize = 48;

/// The approximate maximum number of points on a distribution curve.
const CURVE_POINTS: usize = 400;

/// The x-axis is logarithmic if the largest sample is more than this many times the smallest positive sample.
const MAX_RATIO_FOR_LINEAR_AXIS: f64 = 50.0;

/// Plots the non-empty groups. Returns `None` if there are no samples.
pub(super) fn plot(title: &str, unit: &str, groups: &[Group]) -> Option<Plot<'static>> {
    let mut groups = groups.to_vec();
    groups.retain(|group| !group.samples.is_empty());
    if groups.is_empty() {
        return None;
    }
    let scale = choose_scale(groups.iter().flat_map(|group| &group.samples).copied());
    let label = if unit.is_empty() { "value" } else { unit };
    let y_axis = ("cumulative % of samples".to_owned(), Scale::linear(100.0));
    let mut plot = Plot::with_axes(title, (label.to_owned(), scale), y_axis);
    for (index, Group { name, samples }) in groups.iter_mut().enumerate() {
        samples.sort_unstable_by(f64::total_cmp);
        let color = COLORS[index % COLORS.len()];
        let series = |points| Series {
            name: format!("{name} ({})", samples.len()),
            color,
            points,
            ..Series::default()
        };
        let quantiles = [0.0, 0.25, 0.5, 0.75, 1.0]
            .map(|fraction| quantile(samples, fraction).expect("every group has samples"));
        plot.layers.extend([
            Layer::Area(series(histogram(samples, scale))),
            Layer::Curve {
                series: series(cumulative_distribution(samples)),
                is_stepped: true,
            },
            Layer::BoxPlot { color, quantiles },
        ]);
    }
    Some(plot)
}

/// Returns a logarithmic scale if the samples span a wide range, and otherwise a linear scale from 0.
fn choose_scale(samples: impl Iterator<Item = f64> + Clone) -> Scale {
    let max_value = samples.clone().fold(0.0, f64::max);
    let min_positive = samples
        .clone()
        .filter(|sample| *sample > 0.0)
        .fold(f64::INFINITY, f64::min);
    if max_value / min_positive > MAX_RATIO_FOR_LINEAR_AXIS {
        Scale::log(samples)
    } else {
        Scale::linear_from_zero(max_value)
    }
}

/// Returns the cumulative distribution of the samples, as `(value, percent)` points.
fn cumulative_distribution(sorted_samples: &[f64]) -> Vec<(f64, f64)> {
    let count = sorted_samples.len();
    let step = count.div_ceil(CURVE_POINTS).max(1);
    let ranks = (0..count).step_by(step).chain([count - 1]);
    let percent = |rank: usize| 100.0 * (rank + 1) as f64 / count as f64;
    let first = (sorted_samples[0], 0.0);
    [first]
        .into_iter()
        .chain(ranks.map(|rank| (sorted_samples[rank], percent(rank))))
        .collect()
}

/// Divides the x-axis into [`BIN_COUNT`] equally wide bins, and counts the samples in each bin. Returns the left edge
/// and the height of each bar. The counts are scaled so that the tallest bar is half the height of the plot.
fn histogram(sorted_samples: &[f64], scale: Scale) -> Vec<(f64, f64)> {
    let mut counts = [0usize; BIN_COUNT];
    for &sample in sorted_samples {
        let bin = (scale.position_of(sample) * BIN_COUNT as f64) as usize;
        counts[bin.min(BIN_COUNT - 1)] += 1;
    }
    let max_count = counts.iter().copied().max().unwrap_or(1).max(1) as f64;
    let mut points: Vec<(f64, f64)> = counts
        .iter()
        .enumerate()
        .map(|(bin, &count)| {
            let left = scale.value_at(bin as f64 / BIN_COUNT as f64);
            // The y-axis goes up to 100, so 50 is half its height.
            (left, 50.0 * count as f64 / max_count)
        })
        .collect();
    points.push((scale.value_at(1.0), 0.0));
    points
}

#[cfg(test)]
mod tests {
    use super::*;
    use eddy_harness::cluster::trace::{fault_intervals, latencies};

    use crate::chart::Chart;
    use eddy_checkers::notation::history;

    #[test]
    fn operations_during_faults_are_grouped_separately() {
        let history = history(
            "0 invoke read nil :time 0
             0 ok read 1 :time 2000000
             nemesis info kill {\"n1\" :killed} :time 3000000
             1 invoke read nil :time 4000000
             nemesis info start {\"n1\" :started} :time 5000000
             1 ok read 1 :time 9000000
             1 invoke read nil :time 9500000
             1 fail read nil :time 9600000",
        );
        let Chart::Distribution { groups, .. } =
            latencies("", &history, None, &fault_intervals(&history))
        else {
            panic!("the chart is a distribution");
        };
        // The samples are latencies in milliseconds. The 2 ms read ends before n1 is killed, and the 5 ms read begins
        // while n1 is down.
        assert_eq!(groups[0].samples, [2.0]);
        assert_eq!(groups[1].samples, [5.0]);
    }

    #[test]
    fn cumulative_distribution_ends_at_100_percent() {
        assert_eq!(
            cumulative_distribution(&[1.0, 2.0, 4.0, 8.0]),
            [
                (1.0, 0.0),
                (1.0, 25.0),
                (2.0, 50.0),
                (4.0, 75.0),
                (8.0, 100.0),
                (8.0, 100.0)
            ]
        );
        let samples: Vec<f64> = (0..10_000).map(f64::from).collect();
        let curve = cumulative_distribution(&samples);
        assert!(curve.len() <= CURVE_POINTS + 3);
        assert_eq!(curve.last(), Some(&(9999.0, 100.0)));
        assert!(plot("", "ms", &[]).is_none());
    }
}
