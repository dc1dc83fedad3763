//! What answers mean beside each other.
//!
//! 0 is a refusal among ones, and a success among negative numbers. A word that is not known need not be a success if others
//! were answered `"OK"`.

use foldhash::HashMap;

use super::Transcript;
use super::answer::{Said, code};
use super::dialect::option;
use crate::edn::{Cell, Value};
use crate::history::Kind;

/// More different answers than these are data, such as tokens, and no words for yes and no.
const WORDS_MAX: usize = 4;

/// What the answers to a function may be, besides yes and no.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Besides {
    /// Nothing: they are a field for the status.
    Nothing,
    /// The token of a lock.
    Token,
    /// The value that a compare-and-set found.
    Found,
    /// Anything, such as the version of a value or the length of a queue.
    Anything,
}

/// All answers to one function, or in one field.
#[derive(Clone, Debug)]
pub(crate) struct Answers {
    besides: Besides,
    /// What each answer says by itself, except for numbers that may be data.
    said: HashMap<Cell, Option<Said>>,
    /// The first answers that say nothing by themselves.
    unknown: Vec<Cell>,
    has_yes: bool,
    /// Whether any answer may mean success.
    has_success: bool,
    has_zero: bool,
    has_nil: bool,
    /// The least and the greatest number, and whether all are status codes.
    numbers: Option<(i64, i64, bool)>,
}

impl Answers {
    pub fn new(besides: Besides) -> Answers {
        Answers {
            besides,
            said: HashMap::default(),
            unknown: Vec::new(),
            has_yes: false,
            has_success: false,
            has_zero: false,
            has_nil: false,
            numbers: None,
        }
    }

    /// Notes that an operation was answered with its own argument, as Jepsen's clients do when it was done.
    pub fn add_echo(&mut self) {
        self.has_success = true;
    }

    /// Notes an answer.
    pub fn add(&mut self, answer: Cell, transcript: &Transcript) {
        if self.said.contains_key(&answer) {
            return;
        }
        let value = transcript.cells.value(answer);
        let mut said = transcript.said(&value);
        if value.is_nil() && said.is_none() {
            self.has_nil = true;
            return;
        }
        match answer.as_int().filter(|_| said.is_none()) {
            Some(number) if self.besides == Besides::Nothing => said = code(number),
            Some(number) => {
                let (least, greatest, are_codes) = self.numbers.unwrap_or((number, number, true));
                let are_codes = are_codes && code(number).is_some();
                self.numbers = Some((least.min(number), greatest.max(number), are_codes));
                self.has_zero |= number == 0;
                self.has_success = true;
                return;
            }
            None => {}
        }
        self.has_yes |= said == Some(Said::Yes);
        self.has_success |= said <= Some(Said::Yes);
        if said.is_none() && self.unknown.len() <= WORDS_MAX && value.as_seq().is_none() {
            self.unknown.push(answer);
        }
        self.said.insert(answer, said);
    }

    /// How an operation ended that got this answer; `None` if the answer is data.
    pub fn outcome(&self, answer: Cell) -> Option<Kind> {
        let is_flag = matches!(self.besides, Besides::Token | Besides::Found);
        match (self.said.get(&answer), answer.as_int()) {
            // Others were told that it was done.
            (None, _) if answer.is_nothing() => {
                match self.besides != Besides::Anything && self.has_success {
                    true => Some(Kind::Info),
                    false => Some(Kind::Ok),
                }
            }
            (Some(None), _) => self.has_yes.then_some(Kind::Info),
            (Some(Some(Said::Data)), _) | (None, None) => None,
            (Some(Some(said)), _) => Some(said.outcome()),
            (None, Some(number)) => match (self.numbers?, number) {
                ((.., true), _) => code(number).map(Said::outcome),
                ((0 | 1, 1, _), 0) if is_flag => Some(Kind::Fail),
                ((0 | 1, 1, _), _) | ((..0, 0, _), 0) if is_flag => Some(Kind::Ok),
                _ => self.is_unclear(number).then_some(Kind::Info),
            },
        }
    }

    /// Whether a number may mean both yes and no.
    fn is_unclear(&self, number: i64) -> bool {
        let (least, greatest, _) = self.numbers.unwrap_or_default();
        match (self.besides, number) {
            (Besides::Nothing | Besides::Anything, _) | (_, 1..) => false,
            (Besides::Found, _) => greatest <= 1,
            (Besides::Token, _) => number < 0 || least == 0,
        }
    }

    /// Whether several answers occur, of which it is not known which mean success.
    pub fn is_undecided(&self) -> bool {
        !self.has_yes && self.unknown.len() > 1
    }

    /// What was taken for granted about these answers, and how to say otherwise.
    pub fn note(&self, of: &str, transcript: &Transcript) -> Option<String> {
        let shown = |answer: Cell| transcript.cells.value(answer);
        let (least, greatest, _) = self.numbers.unwrap_or((1, 1, false));
        let numbers = [Some(least), self.has_zero.then_some(0)];
        let numbers = numbers.into_iter().flatten().filter_map(Cell::int);
        let mut answers = self.unknown.iter().copied().chain(numbers);
        if let Some(open) = answers.find(|answer| self.outcome(*answer) == Some(Kind::Info)) {
            let (open, word) = (shown(open), shown(open).words());
            let [ok, fail] = ["ok", "fail"].map(|meaning| option("answer", meaning, &word));
            return Some(format!(
                "{of} {open} was taken to leave open whether the operation took effect; if it tells, say {ok} or {fail}"
            ));
        }
        if self.has_nil
            && self.besides == Besides::Found
            && self.said.is_empty()
            && !self.has_success
        {
            return Some(format!(
                "{of} null was taken for success; if it is a refusal, say --answer fail=null"
            ));
        }
        let [first, second] = match self.unknown[..] {
            _ if self.besides == Besides::Found => return None,
            [] if self.besides == Besides::Anything && (least, greatest) == (0, 1) => {
                [Value::from(1), Value::from(0)]
            }
            [first, second, ..]
                if self.unknown.len() <= WORDS_MAX || self.besides == Besides::Nothing =>
            {
                [first, second].map(shown)
            }
            _ => return None,
        };
        let fail = option("answer", "fail", &second.words());
        Some(format!(
            "{of} {first} and {second} were both taken for success; if one is a refusal, say so, as in {fail}"
        ))
    }
}
