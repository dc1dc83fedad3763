//! Writes the headline for each anomaly of a log.

use super::view::{LogView, are_last_messages_unpolled};
use super::{AffectedMessages, INCONSISTENT_OFFSETS};
use crate::analysis::explanation::phrases::list;
use crate::edn::Value;
use crate::history::Operation;

/// The two halves of an explanation's headline.
pub(super) struct Headline {
    /// What is wrong.
    pub claim: String,
    /// The evidence for the claim.
    pub detail: String,
}

impl AffectedMessages<'_> {
    /// Returns the headline. `views` holds all views of the key, and `shown` those in the grid.
    pub(super) fn headline(&self, views: &[LogView<'_>], shown: &[&LogView<'_>]) -> Headline {
        match &*self.contradiction.anomaly {
            "lost-write" => self.lost_write(shown),
            "unreached" => self.unreached(),
            "unseen" => self.unseen(shown),
            INCONSISTENT_OFFSETS => self.inconsistent_offsets(views, shown),
            "duplicate" => self.duplicate(),
            "poll-skip" | "int-poll-skip" => self.poll_skip(),
            "nonmonotonic-poll" => self.nonmonotonic_poll("in consecutive polls of one client"),
            "int-nonmonotonic-poll" => self.nonmonotonic_poll("in one poll"),
            "nonmonotonic-send" | "int-nonmonotonic-send" => self.nonmonotonic_send(shown),
            _ => self.unsent_message(),
        }
    }

    fn lost_write(&self, shown: &[&LogView<'_>]) -> Headline {
        let acknowledgment = self.describe_acknowledgment(shown);
        Headline {
            claim: format!("no poll returned {}", self.describe_messages()),
            detail: format!("{acknowledgment}, and polls returned later offsets"),
        }
    }

    fn unreached(&self) -> Headline {
        let key = self.key.to_prose();
        let first_message = self
            .contradiction
            .values
            .first()
            .map(Value::to_prose)
            .unwrap_or_default();
        let poll_phrase = self.phrase_for_last_poll(["did not return", "did not poll"]);
        Headline {
            claim: format!("{poll_phrase} message {first_message} of key {key}"),
            detail: "it was acknowledged, and other polls returned it".to_owned(),
        }
    }

    fn unseen(&self, shown: &[&LogView<'_>]) -> Headline {
        let mut detail = self.describe_acknowledgment(shown);
        if are_last_messages_unpolled(self.records) {
            detail += ", and no poll returned the last message of any key";
        }
        Headline {
            claim: format!("no poll returned {}", self.describe_messages()),
            detail,
        }
    }

    fn inconsistent_offsets(&self, views: &[LogView<'_>], shown: &[&LogView<'_>]) -> Headline {
        let key = self.key.to_prose();
        let messages = self.message_list();
        let offsets = self.offset_list();
        // The messages were also seen at other offsets, so the sends may not have collided.
        if self.offsets.len() > 1 {
            return Headline {
                claim: format!("messages {messages} of key {key} were seen at the same offset"),
                detail: format!("they appear at offsets {offsets}"),
            };
        }
        let assignment_phrase = self.phrase_for_sends(shown, ["assigned", "got"]);
        // The checker lists only the first few.
        let has_more = views
            .iter()
            .flat_map(|view| &view.messages)
            .any(|(offset, message)| {
                self.offsets.contains(offset) && !self.contradiction.values.contains(message)
            });
        let suffix = if has_more { ", among others" } else { "" };
        Headline {
            claim: format!("{assignment_phrase} offset {offsets} of key {key} more than once"),
            detail: format!("messages {messages}{suffix}"),
        }
    }

    fn duplicate(&self) -> Headline {
        Headline {
            claim: format!("{} has several offsets", self.describe_messages()),
            detail: self.offset_list(),
        }
    }

    fn poll_skip(&self) -> Headline {
        let key = self.key.to_prose();
        let skip_phrase = self.phrase_for_last_poll(["skipped", "missed"]);
        Headline {
            claim: format!("{skip_phrase} messages of key {key} in a poll"),
            detail: format!("the gap is next to messages {}", self.message_list()),
        }
    }

    /// `place` says where the checker compared the offsets, as in "in one poll".
    fn nonmonotonic_poll(&self, place: &str) -> Headline {
        let key = self.key.to_prose();
        if let [first, second] = &self.contradiction.values[..]
            && first == second
        {
            let repeat_phrase = self.phrase_for_last_poll(["repeated", "was sent a repeat of"]);
            return Headline {
                claim: format!("{repeat_phrase} message {} of key {key}", first.to_prose()),
                detail: format!("it appears more than once {place}"),
            };
        }
        let poll_phrase = self.phrase_for_last_poll(["returned", "polled"]);
        let messages = self.message_list();
        Headline {
            claim: format!("{poll_phrase} messages of key {key} out of order"),
            detail: format!("a client polled messages {messages} in this order"),
        }
    }

    fn nonmonotonic_send(&self, shown: &[&LogView<'_>]) -> Headline {
        let key = self.key.to_prose();
        let messages = self.message_list();
        let assignment_phrase = self.phrase_for_sends(shown, ["assigned", "got"]);
        Headline {
            claim: format!("{assignment_phrase} decreasing offsets for key {key}"),
            detail: format!("a client sent messages {messages} in this order"),
        }
    }

    fn unsent_message(&self) -> Headline {
        let poll_phrase = self.phrase_for_last_poll(["returned", "polled"]);
        Headline {
            claim: format!("{poll_phrase} {}", self.describe_messages()),
            detail: "its send had failed, or had not begun".to_owned(),
        }
    }

    fn message_list(&self) -> String {
        list(self.contradiction.values.iter().map(Value::to_prose))
    }

    fn offset_list(&self) -> String {
        list(self.offsets.iter().map(i64::to_string))
    }

    /// Returns a phrase such as "messages 5 and 6 of key k".
    fn describe_messages(&self) -> String {
        let noun = match self.contradiction.values.len() {
            1 => "message",
            _ => "messages",
        };
        let key = self.key.to_prose();
        format!("{noun} {} of key {key}", self.message_list())
    }

    /// Returns a phrase such as "n0 had acknowledged it at offset 3".
    fn describe_acknowledgment(&self, shown: &[&LogView<'_>]) -> String {
        let verbs = match self.contradiction.values.len() {
            1 => ["had acknowledged it", "had it acknowledged"],
            _ => ["had acknowledged them", "had them acknowledged"],
        };
        let acknowledgment_phrase = self.phrase_for_sends(shown, verbs);
        let plural = if self.offsets.len() == 1 { "" } else { "s" };
        let offsets = self.offset_list();
        format!("{acknowledgment_phrase} at offset{plural} {offsets}")
    }

    /// Builds the subject and verb of a sentence about the sends in the grid, or about its polls if
    /// it shows no send. The result names the nodes that served them, as in "n0 assigned"
    /// (`verbs[0]`), or else the clients, as in "client 3 got" (`verbs[1]`).
    fn phrase_for_sends(&self, shown: &[&LogView<'_>], verbs: [&str; 2]) -> String {
        let mut operations: Vec<&Operation> = shown
            .iter()
            .filter(|view| view.is_send)
            .map(|view| view.operation)
            .collect();
        if operations.is_empty() {
            operations = shown.iter().map(|view| view.operation).collect();
        }
        self.records.subject_and_verb(&operations, verbs)
    }

    /// Builds the subject and verb of a sentence that blames the last operation of the proof. The
    /// other polls in the grid are there for comparison, and may be correct.
    fn phrase_for_last_poll(&self, verbs: [&str; 2]) -> String {
        let last_index = self.contradiction.operations.last().copied();
        let last_operation = self.records.operations(last_index.as_slice());
        self.records.subject_and_verb(&last_operation, verbs)
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::explanation::tests::explain_run;
    use crate::run::workload::Kafka;

    #[test]
    fn headline_mentions_unpolled_last_messages() {
        let history = r#"
            0 invoke send [[:send "j" 5] [:send "j" 6]]
            0 ok send [[:send "j" [0 5]] [:send "j" [1 6]]]
            0 invoke send [[:send "k" 7] [:send "k" 8]]
            0 ok send [[:send "k" [0 7]] [:send "k" [1 8]]]
            1 invoke poll [[:poll]]
            1 ok poll [[:poll {"j" [[0 5]] "k" [[0 7]]}]]"#;
        let explanation = explain_run(&Kafka, history, &[]);
        let headline = explanation.headline();
        assert!(
            headline.ends_with(", and no poll returned the last message of any key."),
            "{headline}"
        );
    }
}
