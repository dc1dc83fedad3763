//! Explains overselling in the orders workload: the shop accepted an order for more units than it had in stock.

use super::{Anomaly, Symptom};
use crate::analysis::explanation::Tone;
use crate::analysis::explanation::draft::Draft;
use crate::analysis::explanation::records::Records;
use crate::history::Operation;
use crate::run::workload::OrdersAnalysis;

/// The maximum number of stock movements (restocks and orders) in an explanation. Older movements are omitted.
const MOVEMENTS_MAX: usize = 8;

/// Returns the anomaly with its explanation, or `None` if overselling is not the checker's first finding.
pub(super) fn find<'a>(records: &'a Records<'a>) -> Option<Anomaly<'a>> {
    let analysis = records.results.workload_as::<OrdersAnalysis>()?;
    if records.contradictions.first()?.anomaly != "oversold" {
        return None;
    }
    let oversold = analysis.oversold()?;
    let product = &oversold.product;
    let movements = &oversold.movements;
    let mut draft = Draft::new(records);
    let omitted_count = movements.len().saturating_sub(MOVEMENTS_MAX);
    let mut stock = 0;
    let mut sales = Vec::new();
    for (index, movement) in movements.iter().enumerate() {
        stock += movement.change;
        if index < omitted_count {
            continue;
        }
        let Some(operation) = records.history.get(movement.operation) else {
            continue;
        };
        let stock_phrase = match stock {
            ..0 => format!("oversold by {}", -stock),
            stock => format!("{stock} left"),
        };
        let node = records.node(operation);
        let quantity = movement.change.abs();
        // Each movement gets a short label for the diagram and a full sentence for the text.
        let label_and_text = match &movement.order {
            Some(order) => [
                format!("{order} takes {quantity}: {stock}"),
                format!(
                    "{node} accepted order {order} for {quantity} of {product}: {stock_phrase}."
                ),
            ],
            None => [
                format!("+{quantity}: {stock}"),
                format!("{node} restocked {quantity} of {product}: {stock_phrase}."),
            ],
        };
        // The tone sets the color in the diagram: `Wrong` for an error, and `Established` for an undisputed fact.
        let tone = if stock < 0 {
            Tone::Wrong
        } else {
            Tone::Established
        };
        let event = draft.add_labeled_operation(operation, operation.time, tone, label_and_text);
        if movement.order.is_some() {
            sales.push((event, operation));
        }
    }
    let (&(last_event, last_sale), earlier_sales) = sales.split_last()?;
    if let Some(&(previous_event, _)) = earlier_sales.last() {
        draft.set_contradiction(previous_event, last_event);
    }
    let sale_operations: Vec<&Operation> = sales.iter().map(|(_, operation)| *operation).collect();
    let seller = records.serving_node(last_sale);
    let has_several_sellers = sale_operations
        .iter()
        .any(|sale| records.serving_node(sale) != seller);
    // Build a phrase such as "n1 and n2 took orders for it". If the nodes are unknown, the phrase names the clients
    // instead. `subject_and_verb` takes a verb for each of these two cases.
    let sellers_phrase = has_several_sellers
        .then(|| records.subject_and_verb(&sale_operations, ["took orders for it"; 2]));
    let claim = format!("{seller} oversold product {product} by {}", -stock);
    Some(Anomaly {
        detail: sellers_phrase,
        symptoms: earlier_sales
            .iter()
            .map(|&(_, earlier_sale)| Symptom::Oversold([earlier_sale, last_sale]))
            .collect(),
        ..Anomaly::new("oversold", claim, draft)
    })
}
