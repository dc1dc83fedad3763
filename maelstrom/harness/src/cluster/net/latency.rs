//! Message latencies and their distributions.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use rand::RngExt;
use rand_distr::{Distribution as _, Exp};

use crate::tools::seed::ChaCha8Rng;

/// The distribution of latencies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Distribution {
    /// Every latency equals the mean.
    #[default]
    Constant,
    /// Latencies are uniformly distributed in [0, 2 · mean), in whole milliseconds.
    Uniform,
    /// Latencies are exponentially distributed, and rounded down to whole milliseconds.
    Exponential,
}

impl FromStr for Distribution {
    type Err = String;

    fn from_str(name: &str) -> Result<Distribution, String> {
        match name {
            "constant" => Ok(Distribution::Constant),
            "uniform" => Ok(Distribution::Uniform),
            "exponential" => Ok(Distribution::Exponential),
            _ => Err("must be one of constant, uniform, exponential".to_owned()),
        }
    }
}

/// The latency model for messages between servers (nodes and services). It consists of a mean and a distribution.
#[derive(Clone, Copy, Debug)]
pub struct Latency {
    mean_ms: u64,
    distribution: Distribution,
}

impl Latency {
    /// Creates a latency model from a mean in milliseconds and a distribution.
    ///
    /// # Errors
    ///
    /// Returns an error if the mean is 0 and the distribution is uniform or exponential.
    pub fn new(mean_ms: u64, distribution: Distribution) -> Result<Latency, String> {
        if mean_ms == 0 && distribution != Distribution::Constant {
            return Err(format!(
                "--latency-dist {distribution} needs a --latency above 0"
            ));
        }
        Ok(Latency {
            mean_ms,
            distribution,
        })
    }

    /// Creates a constant latency, rounded down to whole milliseconds.
    pub fn constant(mean: Duration) -> Latency {
        Latency {
            mean_ms: mean.as_millis() as u64,
            distribution: Distribution::Constant,
        }
    }

    /// Creates a latency that is uniformly distributed in [0, 2 · mean). A mean of 0 gives a constant latency of 0.
    pub fn uniform(mean: Duration) -> Latency {
        Latency::with_distribution(mean, Distribution::Uniform)
    }

    /// Creates an exponentially distributed latency. A mean of 0 gives a constant latency of 0.
    pub fn exponential(mean: Duration) -> Latency {
        Latency::with_distribution(mean, Distribution::Exponential)
    }

    fn with_distribution(mean: Duration, distribution: Distribution) -> Latency {
        let mean_ms = mean.as_millis() as u64;
        Latency::new(mean_ms, distribution).unwrap_or(Latency::constant(mean))
    }

    /// Returns the mean.
    pub fn mean(self) -> Duration {
        Duration::from_millis(self.mean_ms)
    }

    /// Returns the distribution.
    pub fn distribution(self) -> Distribution {
        self.distribution
    }

    /// Samples the latency of one message.
    pub fn draw(self, rng: &mut ChaCha8Rng) -> Duration {
        let mean = self.mean_ms;
        Duration::from_millis(match self.distribution {
            Distribution::Constant => mean,
            Distribution::Uniform => rng.random_range(0..2 * mean),
            Distribution::Exponential => {
                let exponential = Exp::new(1.0 / mean as f64).expect("the mean is positive");
                exponential.sample(rng) as u64
            }
        })
    }
}

impl From<Duration> for Latency {
    /// Creates a [constant](Latency::constant) latency.
    fn from(latency: Duration) -> Latency {
        Latency::constant(latency)
    }
}

impl fmt::Display for Distribution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Distribution::Constant => "constant",
            Distribution::Uniform => "uniform",
            Distribution::Exponential => "exponential",
        })
    }
}

impl fmt::Display for Latency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ms {}", self.mean_ms, self.distribution)
    }
}
