//! The echo checker. It checks that every reply contains the same text as the request.
//!
//! An operation that definitely failed (`Kind::Fail`) counts as a wrong reply, because a node has no reason to refuse
//! an echo. An operation with an unknown outcome, such as a timeout, is ignored.

use crate::edn::Value;
use crate::history::{History, Kind, Operation};
use crate::run::check::{Analysis, Finding, Verdict, cite};

/// The maximum number of mismatches that an explanation lists.
const MAX_EXAMPLES: usize = 8;

/// An echo operation that was refused or returned the wrong text.
#[derive(Clone, Debug)]
struct Mismatch {
    /// The text that was sent.
    pub sent: Value,
    /// The whole body of the reply. If the node refused the request, the history has no reply body, and this field
    /// holds the text that was sent.
    pub received: Value,
    /// The operation's completion.
    pub completion: Operation,
}

impl Mismatch {
    /// Returns an indented line for the checker's report.
    fn describe(&self) -> String {
        let Mismatch {
            sent,
            received,
            completion,
        } = self;
        let outcome = match (&completion.kind, &completion.error) {
            (Kind::Fail, Some(error)) => format!("was refused with {}", error.to_prose()),
            (Kind::Fail, None) => "was refused".to_owned(),
            _ => format!("came back as {received}"),
        };
        format!("  {sent} {outcome}: {}", cite(completion))
    }
}

/// The result of the echo checker.
#[derive(Clone, Debug, Default)]
pub struct EchoAnalysis {
    /// Every wrong reply, in request order.
    mismatches: Vec<Mismatch>,
}

/// Compares every reply with its request.
pub(super) fn check(history: &History) -> EchoAnalysis {
    let mut mismatches = Vec::new();
    for (invocation, completion) in history.pairs() {
        let Some(completion) = completion else {
            continue;
        };
        let is_wrong = match completion.kind {
            Kind::Ok => completion.value.get("echo") != Some(&invocation.value),
            Kind::Fail => true,
            Kind::Invoke | Kind::Info => false,
        };
        if is_wrong {
            mismatches.push(Mismatch {
                sent: invocation.value.clone(),
                received: completion.value.clone(),
                completion: completion.clone(),
            });
        }
    }
    EchoAnalysis { mismatches }
}

impl Analysis for EchoAnalysis {
    fn verdict(&self) -> Verdict {
        Verdict::from_valid(self.mismatches.is_empty())
    }

    fn proves_anomaly(&self) -> bool {
        self.verdict() == Verdict::Invalid
    }

    fn to_edn(&self) -> Value {
        let errors = self.mismatches.iter().map(|mismatch| {
            Value::vector([
                "Expected a message with :echo".into(),
                mismatch.sent.clone(),
                "But received".into(),
                mismatch.received.clone(),
            ])
        });
        Value::map([
            ("valid?", self.verdict().to_edn()),
            ("errors", Value::list(errors)),
        ])
    }

    fn findings(&self) -> Vec<Finding> {
        let count = self.mismatches.len();
        if count == 0 {
            return Vec::new();
        }
        let mut lines = vec![format!("echoes that differ from their request: {count}")];
        lines.extend(
            self.mismatches
                .iter()
                .take(MAX_EXAMPLES)
                .map(Mismatch::describe),
        );
        if count > MAX_EXAMPLES {
            lines.push(format!("  … and {} more", count - MAX_EXAMPLES));
        }
        vec![Finding {
            anomaly: "wrong-echo".to_owned(),
            text: lines.join("\n"),
            operations: self
                .mismatches
                .iter()
                .map(|mismatch| mismatch.completion.index)
                .collect(),
        }]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use eddy_checkers::notation::{history, value};

    #[test]
    fn mismatch_explanation_cites_history_position() {
        let history_text = "0 invoke echo \"a\"\n0 ok echo {:type \"echo_ok\", :echo \"A\"}";
        let text = check(&history(history_text)).explanation().unwrap();
        assert!(
            text.contains("process 0 at 0.010 s (operation 1)"),
            "{text}"
        );
    }

    #[test]
    fn reply_without_echo_field_is_invalid() {
        let analysis = check(&history(
            "0 invoke echo \"a\"\n0 ok echo {:type \"echo_ok\"}",
        ));
        assert_eq!(analysis.verdict(), Verdict::Invalid);
    }

    #[test]
    fn definite_error_is_a_mismatch_but_timeout_is_not() {
        let analysis = check(&history(
            "0 invoke echo \"a\"\n0 fail echo \"a\" :error [:abort \"no\"]",
        ));
        assert_eq!(
            analysis.to_edn(),
            value(
                r#"{:valid? false,
                    :errors (["Expected a message with :echo" "a" "But received" "a"])}"#
            )
        );
        assert!(
            analysis
                .explanation()
                .unwrap()
                .contains("refused with abort")
        );

        let timeout_history = history("0 invoke echo \"a\"\n0 info echo \"a\" :error :net-timeout");
        assert_eq!(check(&timeout_history).verdict(), Verdict::Valid);
    }
}
