//! Injects the partitions and the crashes of each stage.

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use super::lineage::{Reach, Write};
use super::plan::{Aftermath, Suspects, Trap};
use super::{Aim, CrashAttack, Exposure, Stage};
use crate::cluster::nemesis::adversary::Move;
use crate::cluster::nemesis::adversary::interface::{description, format_node_names};
use crate::cluster::nemesis::partition::{cut_links, split_nodes};
use crate::cluster::nemesis::{
    Action, FaultContext, FaultRecord, end_partition, kill, kill_and_restart, restart,
};
use crate::edn::Value;

impl CrashAttack {
    /// Sets `targets` to the suspects, a group of nodes that the budget allows to crash together.
    /// `reach` holds the nodes that the scouting write has reached.
    pub(super) fn choose_suspects(&mut self, reach: &Reach) {
        let candidates = self.rank_suspects(reach);
        self.targets = self.budget.select(&candidates);
        if !self.plan.spends_whole_budget {
            let count = self.rng.random_range(1..=self.budget.limit);
            self.targets.truncate(count);
        }
    }

    /// Returns all nodes, some of them twice, starting with those that the plan prefers as suspects.
    pub(super) fn rank_suspects(&mut self, reach: &Reach) -> Vec<usize> {
        let preferred_nodes = match self.plan.suspects {
            Suspects::FirstHolders => reach.nodes.clone(),
            Suspects::Hub => reach.nodes_from_hub(),
            Suspects::Random => Vec::new(),
        };
        let mut all_nodes = self.nodes_except(&[]);
        all_nodes.shuffle(&mut self.rng);
        [preferred_nodes, all_nodes].concat()
    }

    pub(super) fn cut_for_trap(&mut self, cx: &mut FaultContext<'_>) {
        match self.plan.trap {
            Trap::Confine => self.isolate(self.targets.clone(), Direction::Both, cx),
            Trap::Mute => self.isolate(self.targets.clone(), Direction::Outgoing, cx),
            Trap::Starve => {
                let mut minority = self.nodes_except(&self.targets);
                minority.shuffle(&mut self.rng);
                minority.truncate(self.node_count.saturating_sub(1) / 2);
                self.isolate(minority, Direction::Both, cx);
            }
            Trap::None => {}
        }
    }

    /// Restarts a suspect, which its peers may then count as one more node. Its old messages still arrive.
    pub(super) fn restart_suspect(&mut self, cx: &mut FaultContext<'_>) {
        let candidates = match &self.targets[..] {
            [_, others @ ..] if self.plan.spares_first_suspect && !others.is_empty() => others,
            suspects => suspects,
        };
        let node = *candidates
            .choose(&mut self.rng)
            .expect("a trap has a suspect");
        if !self.try_move(Move::Kill) {
            return;
        }
        self.budget.spend(&[node]);
        let text = format!("Killed and restarted {}.", cx.nodes[node]);
        self.records.push(description("crash", text));
        self.records.extend(kill_and_restart(node, cx));
        // Some nodes join their cluster only when they get a request.
        self.probe_trap(node);
    }

    /// Crashes `victims`, which hold the exposed write.
    pub(super) fn crash(
        &mut self,
        exposure: Exposure,
        victims: Vec<usize>,
        cx: &mut FaultContext<'_>,
    ) {
        let holders = &self.lineage.reach(self.exposed_write(exposure)).nodes;
        let text = describe_crash(self.aim(exposure), &victims, holders, cx);
        self.records.push(description("aimed-crash", text));
        self.kill_holders(exposure, victims, cx);
    }

    fn exposed_write(&self, exposure: Exposure) -> &Write {
        self.lineage
            .get(exposure.value)
            .expect("the write belongs to this round")
    }

    fn aim(&self, exposure: Exposure) -> Aim {
        Aim {
            write: self.exposed_write(exposure).invocation,
            read: exposure.read,
            is_traced: self.lineage.is_traced(),
        }
    }

    /// Carries out a crash that the caller has described in the history, and begins the stage `Down`.
    pub(super) fn kill_holders(
        &mut self,
        exposure: Exposure,
        victims: Vec<usize>,
        cx: &mut FaultContext<'_>,
    ) {
        let write = self.exposed_write(exposure);
        let reach = self.lineage.reach(write).clone();
        self.clients.target_key = Some(write.key);
        self.clients.should_read_all_keys = true;
        self.budget.spend(&victims);
        self.records.push(FaultRecord {
            request: self.aim(exposure).to_edn(),
            ..kill(&victims, cx)
        });
        // A message that has not arrived may never have left the machine.
        let losses = victims.iter().copied().map(Action::LoseMessagesFrom);
        cx.actions.extend(losses);

        self.heal(cx);
        self.targets = victims;
        self.cut_for_aftermath(reach.nodes, cx);
        self.enter(Stage::Down, Some(self.plan.downtime));
    }

    fn cut_for_aftermath(&mut self, mut holders: Vec<usize>, cx: &mut FaultContext<'_>) {
        let nodes = match self.plan.aftermath {
            Aftermath::IsolateSurvivors => {
                holders.retain(|node| !self.targets.contains(node));
                holders.truncate(self.node_count / 2);
                holders
            }
            Aftermath::IsolateCrashed => self.targets.clone(),
            Aftermath::Heal => return,
        };
        if self.try_move(Move::CutAfterCrash) {
            self.isolate(nodes, Direction::Both, cx);
        }
    }

    pub(super) fn restart_crashed_nodes(&mut self, cx: &mut FaultContext<'_>) {
        self.records.push(restart(&self.targets, cx));
    }

    /// Cuts the links between `nodes` and the other nodes, unless either group is empty.
    fn isolate(&mut self, nodes: Vec<usize>, direction: Direction, cx: &mut FaultContext<'_>) {
        let other_nodes = self.nodes_except(&nodes);
        if nodes.is_empty() || other_nodes.is_empty() {
            return;
        }
        let mut blocked = split_nodes(&[&nodes[..], &other_nodes].concat(), nodes.len());
        let names = format_node_names(&nodes, cx);
        let text = match direction {
            Direction::Both => format!("Isolated {names}."),
            Direction::Outgoing => {
                blocked.retain(|receiver, _| other_nodes.contains(receiver));
                format!("Dropped the messages from {names} to the other nodes.")
            }
        };
        self.records.push(description("isolate", text));
        let (id, result) = cut_links(&blocked, cx);
        self.records.push(FaultRecord {
            f: "start-partition",
            request: Value::keyword("by-adversary"),
            result,
        });
        self.partition = Some(id);
        self.isolated_nodes = nodes;
    }

    pub(super) fn heal(&mut self, cx: &mut FaultContext<'_>) {
        if let Some(id) = self.partition.take() {
            self.isolated_nodes.clear();
            let text = "Healed the network.".to_owned();
            self.records.push(description("heal", text));
            self.records.push(end_partition(id, cx));
        }
    }

    pub(super) fn nodes_except(&self, nodes: &[usize]) -> Vec<usize> {
        (0..self.node_count)
            .filter(|node| !nodes.contains(node))
            .collect()
    }
}

/// Returns the sentence that the history shows for a crash. The write had reached the `holders`.
fn describe_crash(aim: Aim, victims: &[usize], holders: &[usize], cx: &FaultContext<'_>) -> String {
    let event = match aim.read {
        Some(_) => "a read returned a write",
        None => "a write was acknowledged",
    };
    let verb = if aim.is_traced {
        "had reached"
    } else {
        "could have reached"
    };
    format!(
        "Crashed {} as soon as {event}. The write {verb} {}.",
        format_node_names(victims, cx),
        format_node_names(holders, cx)
    )
}

/// The messages of the isolated nodes that a partition drops.
#[derive(Clone, Copy)]
enum Direction {
    Both,
    Outgoing,
}
