//! Lays out series against metrics. A grid chooses the metrics, names them, fits them into a line, and explains them.

use super::{Cell, Sample, Series, Statistic};
use crate::results::{Latencies, Metric, NEVER_NOTE, in_table_order, latency_definition};
use crate::table::Table;

/// The note below a table in which bytes/op is missing.
const MISSING_BYTES_NOTE: &str =
    "bytes/op is unknown for a run with a message over 16 KiB or an incomplete message log.";

const LAG_NOTE: &str = "lag: the age of the oldest message that a polling client had not read yet.";

/// Says why partitions do not stop the clock of the connected latency in these workloads.
const STORE_NOTE: &str =
    "In a counter or a log, a write can cross partitions through a key-value store.";

/// The fraction of successful operations is a price if some program's is below this. Maelstrom's kafka client fails a
/// few operations on purpose.
const OK_FRACTION_MIN: f64 = 0.99;

/// Some series, and the metrics that a table shows of them.
#[derive(Clone)]
pub(crate) struct Grid {
    pub series: Vec<Series>,
    pub latencies: Latencies,
    statistic: Statistic,
    metrics: Vec<Metric>,
}

impl Grid {
    /// Creates a grid with msgs/op, the latencies that suit all series, and the metrics that their tests require.
    pub(crate) fn new(series: impl IntoIterator<Item = Series>, statistic: Statistic) -> Grid {
        let series = Vec::from_iter(series);
        let samples = series.iter().filter_map(Series::sample);
        let latencies = samples
            .map(|sample| sample.latencies)
            .max()
            .unwrap_or_default();
        let grid = Grid {
            series,
            latencies,
            statistic,
            metrics: Vec::new(),
        };
        grid.showing(latencies.main_metrics())
    }

    /// Replaces the metrics, except for those that the tests require.
    pub(crate) fn showing(self, metrics: impl IntoIterator<Item = Metric>) -> Grid {
        let required = self.series.iter().flat_map(Series::required_metrics);
        Grid {
            metrics: in_table_order(required.chain(metrics)),
            ..self
        }
    }

    /// Adds metrics.
    pub(crate) fn with(self, metrics: impl IntoIterator<Item = Metric>) -> Grid {
        let shown = self.metrics.clone();
        self.showing(shown.into_iter().chain(metrics))
    }

    /// Adds the prices other than latency at which a program can save messages: larger messages, short polls, and
    /// failed requests.
    pub(crate) fn with_prices(self) -> Grid {
        let mut prices = vec![Metric::BytesPerOp];
        if self
            .samples()
            .any(|sample| sample.spread(&Metric::Lag).is_some())
        {
            prices.push(Metric::Lag);
        }
        let ok_fractions =
            Vec::from_iter(self.samples().flat_map(|sample| sample.values(&Metric::Ok)));
        if ok_fractions
            .iter()
            .any(|fraction| *fraction < OK_FRACTION_MIN)
        {
            prices.push(Metric::Ok);
        }
        self.with(prices)
    }

    fn samples(&self) -> impl Iterator<Item = &Sample> {
        self.series.iter().filter_map(Series::sample)
    }

    pub(crate) fn metrics(&self) -> &[Metric] {
        &self.metrics
    }

    /// Returns this grid, followed by ever narrower ones. Each keeps msgs/op, the essential latencies and what the
    /// tests require.
    pub(crate) fn narrowings(&self) -> [Grid; 4] {
        let keeping = |is_kept: &dyn Fn(&Metric) -> bool| {
            let metrics = self.metrics.iter().filter(|metric| is_kept(metric));
            self.clone().showing(metrics.cloned())
        };
        let key = self.latencies.key_metrics();
        let essential = self.latencies.essential_metrics();
        let is_minor =
            |metric: &Metric| self.latencies.metrics().contains(metric) && !key.contains(metric);
        [
            self.clone(),
            keeping(&|metric| !is_minor(metric)),
            keeping(&|metric| {
                matches!(metric, Metric::MsgsPerOp | Metric::Ok) || key.contains(metric)
            }),
            keeping(&|metric| *metric == Metric::MsgsPerOp || essential.contains(metric)),
        ]
    }

    /// Returns the fullest of the [narrowings](Grid::narrowings) whose table fits into `width` columns, or else the
    /// narrowest. `lay_out` makes the table of a grid.
    pub(crate) fn fit(&self, width: usize, lay_out: impl Fn(&Grid) -> Table) -> Grid {
        let [wider @ .., narrowest] = self.narrowings();
        wider
            .into_iter()
            .find(|grid| lay_out(grid).width() <= width)
            .unwrap_or(narrowest)
    }

    /// Returns an empty table for the console, with a column for each metric between those that the caller names.
    pub(crate) fn console_table(&self, leading: &[&str], trailing: &[&str]) -> Table {
        let no_titles = leading.iter().map(|_| String::new());
        self.table(leading, Metric::heading, trailing)
            .with_titles(no_titles.chain(self.metrics.iter().map(Metric::title)))
    }

    /// Like [`console_table`](Grid::console_table), for a page or for Markdown, where each heading stands alone.
    pub(crate) fn document_table(&self, leading: &[&str], trailing: &[&str]) -> Table {
        self.table(leading, Metric::label, trailing)
    }

    fn table(&self, leading: &[&str], heading: fn(&Metric) -> String, trailing: &[&str]) -> Table {
        let header = leading
            .iter()
            .map(ToString::to_string)
            .chain(self.metrics.iter().map(heading))
            .chain(trailing.iter().map(ToString::to_string));
        Table::new(header).with_numeric_columns(leading.len()..leading.len() + self.metrics.len())
    }

    /// Returns a series' text for each metric.
    pub(crate) fn row(&self, series: &Series) -> impl Iterator<Item = String> {
        self.metrics
            .iter()
            .map(|metric| series.cell(metric, self.statistic).text)
    }

    /// Returns each series' cell for one metric.
    pub(crate) fn line(&self, metric: &Metric) -> impl Iterator<Item = Cell> {
        self.series
            .iter()
            .map(|series| series.cell(metric, self.statistic))
    }

    /// Returns an empty table with a column for each series, after one for the names of the metrics.
    pub(crate) fn transposed_table<C>(&self, corner: &str) -> Table<C> {
        let labels = self.series.iter().map(Series::label);
        Table::new([corner.to_owned()].into_iter().chain(labels))
    }

    /// Returns a sentence that defines each latency of the table.
    pub(crate) fn definitions(&self) -> Vec<String> {
        let mut latencies = Vec::from_iter(self.metrics.iter().filter_map(Metric::latency));
        latencies.dedup();
        latencies
            .into_iter()
            .map(|latency| latency_definition(latency) + ".")
            .collect()
    }

    /// Returns a sentence for each other word in the table that needs one.
    pub(crate) fn explanations(&self) -> Vec<String> {
        let is_never = |sample: &Sample| self.metrics.iter().any(|metric| sample.is_never(metric));
        let lacks_bytes =
            |sample: &Sample| sample.values(&Metric::BytesPerOp).len() < sample.runs.len();
        let shows_bytes = self.metrics.contains(&Metric::BytesPerOp);
        [
            (
                self.latencies == Latencies::ReplyConnectedAndHealed,
                STORE_NOTE,
            ),
            (self.metrics.contains(&Metric::Lag), LAG_NOTE),
            (self.samples().any(is_never), NEVER_NOTE),
            (
                shows_bytes && self.samples().any(lacks_bytes),
                MISSING_BYTES_NOTE,
            ),
        ]
        .into_iter()
        .filter(|(is_needed, _)| *is_needed)
        .map(|(_, sentence)| sentence.to_owned())
        .collect()
    }

    /// Returns the [definitions](Grid::definitions) and the [explanations](Grid::explanations).
    pub(crate) fn legend(&self) -> Vec<String> {
        [self.definitions(), self.explanations()].concat()
    }

    /// Returns a sentence for each series that has a mark.
    pub(crate) fn mark_notes(&self) -> Vec<String> {
        self.series.iter().filter_map(Series::mark_note).collect()
    }
}
