//! Matches programs to challenges.

use std::cmp::Reverse;

use super::inspect::Kind;
use super::names::Purpose;
use super::search::Candidate;
use super::{Programs, list};
use crate::suite::Suite;

/// One of Fly.io's challenges, or a part of one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Challenge {
    pub number: u8,
    part: Option<char>,
}

impl Challenge {
    pub fn of(suite: &Suite) -> Challenge {
        let mut name = list::keys(suite)[0].chars();
        let number = name.next().and_then(|digit| digit.to_digit(10));
        Challenge {
            number: number.expect("an official suite has a number") as u8,
            part: name.next(),
        }
    }
}

/// How well an executable fits a challenge, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fit {
    /// The executable's path names this part of the challenge.
    Part,
    /// Its path names the challenge but no part.
    Challenge,
    /// Its path names a later part, whose solution usually solves the earlier ones too.
    LaterPart(char),
    /// The executable answered the requests of the challenge.
    Answered,
}

impl Programs {
    pub(super) fn fit(&self, candidate: &Candidate, challenge: Challenge) -> Option<Fit> {
        match candidate.purpose {
            Purpose::Challenge { number, part } if number == challenge.number => match part {
                None => Some(Fit::Challenge),
                Some(_) if part == challenge.part => Some(Fit::Part),
                Some(later) => (part > challenge.part).then_some(Fit::LaterPart(later)),
            },
            _ => {
                let implemented = self.probed.get(&candidate.path)?.as_ref().ok()?;
                implemented
                    .contains(&challenge.number)
                    .then_some(Fit::Answered)
            }
        }
    }

    fn of_kind(&self, kind: Kind) -> impl Iterator<Item = &Candidate> {
        self.candidates.iter().filter(move |it| it.kind == kind)
    }

    /// Returns the files in the repository that may be nodes and are not used by `scorecard.toml`.
    pub(super) fn unconfirmed(&self) -> impl Iterator<Item = &Candidate> {
        self.of_kind(Kind::Unconfirmed)
            .filter(|file| !file.is_foreign && !self.is_configured(file))
    }

    /// Returns the nodes that fit a challenge best, most likely first. If there are several, the user has to choose.
    pub(super) fn best_matches(&self, suite: &Suite) -> Vec<&Candidate> {
        let challenge = Challenge::of(suite);
        let fit = |node: &Candidate| self.fit(node, challenge);
        let Some(best) = self.of_kind(Kind::Node).filter_map(fit).min() else {
            return Vec::new();
        };
        let mut best_matches: Vec<&Candidate> = self
            .of_kind(Kind::Node)
            .filter(|node| fit(node) == Some(best))
            .collect();
        best_matches.sort_by_key(|node| Reverse(node.modified));
        if best == Fit::Challenge {
            best_matches.splice(..0, self.predecessor(challenge));
        }
        let mut distinct: Vec<&Candidate> = Vec::new();
        for node in &best_matches {
            let is_hidden = best_matches
                .iter()
                .any(|other| other.name.hides(&node.name));
            let is_older_build = distinct.iter().any(|newer| newer.name == node.name);
            if !is_hidden && !is_older_build {
                distinct.push(node);
            }
        }
        distinct
    }

    /// Returns the node for the nearest earlier part of the challenge, as an alternative to a node that names no part.
    /// For example, if only `kafka` and `kafka-5b` exist, `kafka` is probably for 5a, so either may be the one for 5c.
    /// Returns `None` if part a has its own node.
    fn predecessor(&self, challenge: Challenge) -> Option<&Candidate> {
        let earlier = || {
            self.of_kind(Kind::Node)
                .filter_map(|node| match node.purpose {
                    Purpose::Challenge { number, part }
                        if number == challenge.number && part < challenge.part =>
                    {
                        Some((part?, node))
                    }
                    _ => None,
                })
        };
        if earlier().any(|(part, _)| part == 'a') {
            return None;
        }
        let (_, node) = earlier().max_by_key(|(part, node)| (*part, node.modified))?;
        Some(node)
    }

    /// Returns the unconfirmed files that may be the program for a challenge, most likely first. If the challenge
    /// already has a node, a file is included only if it fits at least as well and uses the protocol.
    pub(super) fn possible_nodes(&self, suite: &Suite) -> Vec<&Candidate> {
        let challenge = Challenge::of(suite);
        let fit = |candidate: &Candidate| self.fit(candidate, challenge);
        let best = self.of_kind(Kind::Node).filter_map(fit).min();
        let is_mentioned = |file: &Candidate| file.mentioned_challenges.contains(&challenge.number);
        let is_possible_node = |file: &&Candidate| match (fit(file), best) {
            (Some(fit), Some(best)) => fit <= best && is_mentioned(file) && !file.is_foreign,
            (Some(_), None) => true,
            (None, Some(_)) => false,
            (None, None) => file.purpose == Purpose::Unknown && is_mentioned(file),
        };
        let mut possible_nodes: Vec<&Candidate> = self
            .of_kind(Kind::Unconfirmed)
            .filter(|file| !self.is_configured(file))
            .filter(is_possible_node)
            .collect();
        possible_nodes.sort_by_key(|file| {
            (
                !is_mentioned(file),
                fit(file).unwrap_or(Fit::Answered),
                Reverse(file.modified),
            )
        });
        possible_nodes
    }
}
