//! A breadth-first search over the states of a cluster.
//!
//! The network is the set of all messages that were ever sent, and each of them can arrive at any time and any number
//! of times. That covers delay, loss, duplication and retries. A larger set only allows more, which permits three
//! shortcuts that miss no violation:
//!
//! - A message that leaves its receiver unchanged is answered at once.
//! - A *silent* event, which sends nothing new and changes nothing that is checked, can always be postponed. It is
//!   therefore tried only directly before another event at the same server, and only if their order matters.
//! - A state is skipped if the same servers have been seen with a superset of its messages.

use std::collections::{BTreeMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;

use raft::{DiskId, Founders, StartMode};

use super::server::{Message, Promises, SERVER_COUNT, Server, Start};

#[derive(Debug)]
pub(super) struct Scope {
    pub first_starts: [StartMode; SERVER_COUNT],
    /// The mode of the server that restarts after losing its disk.
    pub replacement: StartMode,
    /// The maximum number of election timeouts on all servers together.
    pub timeouts: usize,
}

#[derive(Debug, Default)]
pub(super) struct Coverage {
    pub states: usize,
    /// The states in which a replacement has been admitted, and an entry has been committed.
    pub states_with_replacement: usize,
}

/// An index into `Search::server_states`.
type ServerStateId = usize;

/// An index into `Search::messages`.
type MessageId = usize;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Event {
    Receive(MessageId),
    TimeOut,
}

/// A state of one server. Replaying `events` creates a server in this state.
struct ServerState {
    start: Start,
    events: Vec<Event>,
    promises: Promises,
    founders: Founders,
    /// The server's disk, if the server still waits for responses to its roll call.
    polling_disk: Option<DiskId>,
    /// The known outcomes of events in this state, by [`Event::index`].
    transitions: Vec<Option<Rc<Transition>>>,
}

/// The outcome of an event at a server.
struct Transition {
    next: ServerStateId,
    sent: Vec<MessageId>,
    /// Whether the event is a timeout, or changes the server's promises or its cluster ID.
    is_significant: bool,
}

/// The state of a cluster, apart from its network.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Servers {
    running: [ServerStateId; SERVER_COUNT],
    lost_disk: Option<Rc<Promises>>,
    timeouts: usize,
}

/// A set of messages, with one bit per message.
#[derive(Clone, Default)]
struct Network(Vec<u64>);

#[derive(Clone, Copy)]
enum Step {
    Event(usize, Event),
    LoseDisk(usize),
}

/// The steps that lead to a state, from the last to the first.
struct Path {
    step: Step,
    earlier: Option<Rc<Path>>,
}

#[derive(Clone)]
struct State {
    servers: Servers,
    network: Network,
    path: Option<Rc<Path>>,
}

#[derive(Default)]
struct Search {
    server_states: Vec<ServerState>,
    server_state_ids: BTreeMap<String, ServerStateId>,
    messages: Vec<Message>,
    message_ids: BTreeMap<String, MessageId>,
    /// The largest networks with which each combination of servers has been reached.
    visited: BTreeMap<Servers, Vec<Network>>,
    queue: VecDeque<State>,
}

/// Visits every state of the scope.
///
/// # Errors
///
/// Returns the first violation, with the steps that lead to it. Replies that change nothing are not listed as steps.
pub(super) fn search(scope: &Scope) -> Result<Coverage, String> {
    let mut search = Search::default();
    let mut network = Network::default();
    let running = std::array::from_fn(|server| {
        let first_start = search.start(Start {
            server,
            mode: scope.first_starts[server],
            is_replacement: false,
        });
        network.add(&first_start.sent);
        first_start.next
    });
    let replacements: [Transition; SERVER_COUNT] = std::array::from_fn(|server| {
        search.start(Start {
            server,
            mode: scope.replacement,
            is_replacement: true,
        })
    });
    search.queue.push_back(State {
        servers: Servers {
            running,
            lost_disk: None,
            timeouts: 0,
        },
        network,
        path: None,
    });

    let mut coverage = Coverage::default();
    while let Some(mut state) = search.queue.pop_front() {
        if search.is_superseded(&state) {
            continue;
        }
        coverage.states += 1;
        coverage.states_with_replacement += usize::from(search.has_admitted_replacement(&state));
        search
            .check(&state.servers)
            .and_then(|()| search.expand(scope, &replacements, &mut state))
            .map_err(|problem| search.describe(&state, &problem))?;
    }
    Ok(coverage)
}

impl Search {
    /// Queues the successors of a state.
    fn expand(
        &mut self,
        scope: &Scope,
        replacements: &[Transition],
        state: &mut State,
    ) -> Result<(), String> {
        self.add_replies(state)?;
        for (server, replacement) in replacements.iter().enumerate() {
            self.expand_server(scope, state, server)?;
            if state.servers.lost_disk.is_none() {
                let mut next = state.after(Step::LoseDisk(server), replacement);
                let lost_state = &self.server_states[state.servers.running[server]];
                next.servers.lost_disk = Some(Rc::new(lost_state.promises.clone()));
                self.visit(next);
            }
        }
        Ok(())
    }

    /// Delivers the messages that leave their receivers unchanged.
    fn add_replies(&mut self, state: &mut State) -> Result<(), String> {
        let mut pending = state.network.messages();
        while let Some(message) = pending.pop() {
            let current = state.servers.running[self.messages[message].to];
            let transition = self.transition(current, Event::Receive(message))?;
            if transition.next == current {
                pending.extend(state.network.add(&transition.sent));
            }
        }
        self.remove_obsolete_responses(state);
        Ok(())
    }

    /// Queues the states that follow if one server handles any number of silent events and then one other event.
    fn expand_server(&mut self, scope: &Scope, state: &State, server: usize) -> Result<(), String> {
        let mut events: Vec<Event> = state
            .network
            .messages()
            .into_iter()
            .filter(|message| self.messages[*message].to == server)
            .map(Event::Receive)
            .collect();
        if state.servers.timeouts < scope.timeouts {
            events.push(Event::TimeOut);
        }
        let mut reached = vec![state.servers.running[server]];
        // Each pending state comes with the server's previous state, and the silent event that changed it.
        let mut pending = vec![(state.clone(), None)];
        while let Some((state, origin)) = pending.pop() {
            let current = state.servers.running[server];
            for &event in &events {
                let transition = self.transition(current, event)?;
                let step = Step::Event(server, event);
                if transition.is_silent(&state.network) {
                    if !reached.contains(&transition.next) {
                        reached.push(transition.next);
                        pending.push((state.after(step, &transition), Some((current, event))));
                    }
                    continue;
                }
                // Skip the event if it could as well come before the silent one, because that order is searched too.
                if let Some((previous, silent_event)) = origin {
                    let first = self.transition(previous, event)?;
                    let second = self.transition(first.next, silent_event)?;
                    let can_swap = !first.is_silent(&state.network)
                        && first.sent == transition.sent
                        && second.next == transition.next;
                    if can_swap {
                        continue;
                    }
                }
                self.visit(state.after(step, &transition));
            }
        }
        Ok(())
    }

    /// Removes the responses to roll calls whose caller has been admitted or is gone. They can have no effect.
    fn remove_obsolete_responses(&self, state: &mut State) {
        for id in state.network.messages() {
            let message = &self.messages[id];
            let receiver = &self.server_states[state.servers.running[message.to]];
            if message
                .caller()
                .is_some_and(|caller| receiver.polling_disk != Some(caller))
            {
                state.network.remove(id);
            }
        }
    }

    fn visit(&mut self, mut state: State) {
        self.remove_obsolete_responses(&mut state);
        let networks = self.visited.entry(state.servers.clone()).or_default();
        if !networks.iter().any(|seen| seen.includes(&state.network)) {
            networks.retain(|seen| !state.network.includes(seen));
            networks.push(state.network.clone());
            self.queue.push_back(state);
        }
    }

    /// Returns whether the same servers have been reached with more messages since `state` was queued.
    fn is_superseded(&self, state: &State) -> bool {
        let networks = self.visited.get(&state.servers);
        networks.is_some_and(|networks| !networks.iter().any(|seen| state.network.includes(seen)))
    }

    fn check(&self, servers: &Servers) -> Result<(), String> {
        let running = servers.running.map(|id| &self.server_states[id]);
        let mut promises: Vec<&Promises> = running.iter().map(|state| &state.promises).collect();
        promises.extend(servers.lost_disk.as_deref());
        for (i, first) in promises.iter().enumerate() {
            for second in &promises[..i] {
                if let Some(term) = first.led_terms.intersection(&second.led_terms).next() {
                    return Err(format!("term {term} has two leaders"));
                }
                if first
                    .committed
                    .iter()
                    .zip(&second.committed)
                    .any(|(a, b)| a != b)
                {
                    return Err("two servers have committed different entries".to_owned());
                }
            }
        }
        let mut founders = Founders::new();
        for (founder, disk) in running.iter().flat_map(|state| &state.founders) {
            if founders.entry(founder.clone()).or_insert(*disk) != disk {
                return Err("the servers belong to two clusters".to_owned());
            }
        }
        Ok(())
    }

    fn has_admitted_replacement(&self, state: &State) -> bool {
        let running = state.servers.running.map(|id| &self.server_states[id]);
        running
            .iter()
            .any(|server| server.start.is_replacement && server.polling_disk.is_none())
            && running
                .iter()
                .any(|server| !server.promises.committed.is_empty())
    }

    fn start(&mut self, start: Start) -> Transition {
        let mut server = Server::new(start);
        let sent = server.output();
        self.record(start, Vec::new(), &server, sent)
    }

    /// Returns the outcome of an event. The server runs only if the same event has not occurred in the same state.
    fn transition(&mut self, from: ServerStateId, event: Event) -> Result<Rc<Transition>, String> {
        if let Some(Some(transition)) = self.server_states[from].transitions.get(event.index()) {
            return Ok(Rc::clone(transition));
        }
        let start = self.server_states[from].start;
        let events = [&self.server_states[from].events[..], &[event]].concat();
        let (server, sent) = catch_unwind(AssertUnwindSafe(|| self.replay(start, &events)))
            .map_err(|_| {
                format!(
                    "the next step panics: {}",
                    self.describe_event(start.server, event)
                )
            })?;
        let mut transition = self.record(start, events, &server, sent);
        let before = &self.server_states[from];
        let after = &self.server_states[transition.next];
        transition.is_significant = event == Event::TimeOut
            || before.promises != after.promises
            || before.founders != after.founders;
        let transition = Rc::new(transition);
        let transitions = &mut self.server_states[from].transitions;
        transitions.resize(transitions.len().max(event.index() + 1), None);
        transitions[event.index()] = Some(Rc::clone(&transition));
        Ok(transition)
    }

    /// Returns the server after `events`, and the messages that the last event caused.
    fn replay(&self, start: Start, events: &[Event]) -> (Server, Vec<Message>) {
        let mut server = Server::new(start);
        let mut sent = server.output();
        for event in events {
            match event {
                Event::Receive(message) => server.receive(&self.messages[*message]),
                Event::TimeOut => server.time_out(),
            }
            sent = server.output();
        }
        (server, sent)
    }

    /// Looks up the IDs of a server's state and of its messages, and assigns new IDs where necessary.
    fn record(
        &mut self,
        start: Start,
        events: Vec<Event>,
        server: &Server,
        sent: Vec<Message>,
    ) -> Transition {
        let known_state = self.server_state_ids.entry(server.fingerprint());
        let next = *known_state.or_insert_with(|| {
            self.server_states.push(ServerState {
                start,
                events,
                promises: server.promises.clone(),
                founders: server.founders(),
                polling_disk: server.polling_disk(),
                transitions: Vec::new(),
            });
            self.server_states.len() - 1
        });
        let message_id = |message: Message| {
            let known_message = self.message_ids.entry(format!("{message:?}"));
            *known_message.or_insert_with(|| {
                self.messages.push(message);
                self.messages.len() - 1
            })
        };
        let sent = sent.into_iter().map(message_id).collect();
        Transition {
            next,
            sent,
            is_significant: true,
        }
    }

    fn describe(&self, state: &State, problem: &str) -> String {
        let paths = std::iter::successors(state.path.as_ref(), |path| path.earlier.as_ref());
        let mut lines: Vec<String> = paths
            .map(|path| match path.step {
                Step::Event(server, event) => self.describe_event(server, event),
                Step::LoseDisk(server) => format!("n{server} loses its disk"),
            })
            .collect();
        lines.reverse();
        format!("{}\n{problem}", lines.join("\n"))
    }

    fn describe_event(&self, server: usize, event: Event) -> String {
        match event {
            Event::Receive(message) => self.messages[message].describe(),
            Event::TimeOut => format!("n{server} times out"),
        }
    }
}

impl Event {
    fn index(self) -> usize {
        match self {
            Self::TimeOut => 0,
            Self::Receive(message) => message + 1,
        }
    }
}

impl Transition {
    fn is_silent(&self, network: &Network) -> bool {
        !self.is_significant && self.sent.iter().all(|message| network.contains(*message))
    }
}

impl State {
    fn after(&self, step: Step, transition: &Transition) -> Self {
        let (Step::Event(server, _) | Step::LoseDisk(server)) = step;
        let mut next = self.clone();
        next.servers.running[server] = transition.next;
        next.network.add(&transition.sent);
        next.servers.timeouts += usize::from(matches!(step, Step::Event(_, Event::TimeOut)));
        let earlier = next.path.take();
        next.path = Some(Rc::new(Path { step, earlier }));
        next
    }
}

impl Network {
    fn contains(&self, message: MessageId) -> bool {
        self.0
            .get(message / 64)
            .is_some_and(|word| word & (1 << (message % 64)) != 0)
    }

    /// Adds messages, and returns those that are new.
    fn add(&mut self, messages: &[MessageId]) -> Vec<MessageId> {
        let mut added = Vec::new();
        for &message in messages {
            if !self.contains(message) {
                self.0.resize(self.0.len().max(message / 64 + 1), 0);
                self.0[message / 64] |= 1 << (message % 64);
                added.push(message);
            }
        }
        added
    }

    fn remove(&mut self, message: MessageId) {
        self.0[message / 64] &= !(1 << (message % 64));
        while self.0.last() == Some(&0) {
            self.0.pop();
        }
    }

    fn includes(&self, other: &Self) -> bool {
        let mut words = self.0.iter().zip(&other.0);
        self.0.len() >= other.0.len() && words.all(|(own, other)| other & !own == 0)
    }

    fn messages(&self) -> Vec<MessageId> {
        let mut messages = Vec::new();
        for (position, mut word) in self.0.iter().copied().enumerate() {
            while word != 0 {
                messages.push(position * 64 + word.trailing_zeros() as usize);
                word &= word - 1;
            }
        }
        messages
    }
}
