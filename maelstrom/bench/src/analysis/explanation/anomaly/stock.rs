//! Finds orders that were accepted although the product was out of stock.

use super::{Anomaly, Symptom};
use crate::explanation::Tone;
use crate::explanation::draft::Draft;
use crate::explanation::records::Records;
use crate::history::Operation;
use crate::workload::OrdersAnalysis;

/// The maximum number of restocks and orders that are shown. The most recent ones are kept.
const MOVEMENTS_MAX: usize = 8;

pub(super) fn find<'a>(records: &'a Records<'a>) -> Option<Anomaly<'a>> {
    let analysis = records.results.workload_as::<OrdersAnalysis>()?;
    let is_oversold = records.contradictions.first()?.anomaly == "oversold";
    let oversold = analysis.oversold().filter(|_| is_oversold)?;
    let (product, movements) = (&oversold.product, &oversold.movements);
    let mut draft = Draft::new(records);
    let hidden_count = movements.len().saturating_sub(MOVEMENTS_MAX);
    let (mut stock, mut sales) = (0, Vec::new());
    for (number, movement) in movements.iter().enumerate() {
        stock += movement.change;
        let operation = records.history.get(movement.operation);
        let Some(operation) = operation.filter(|_| number >= hidden_count) else {
            continue;
        };
        let stock_phrase = match stock {
            ..0 => format!("oversold by {}", -stock),
            stock => format!("{stock} left"),
        };
        let (node, quantity) = (records.node(operation), movement.change.abs());
        let words = match &movement.order {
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
        let tone = if stock < 0 {
            Tone::Wrong
        } else {
            Tone::Established
        };
        let event = draft.operation(operation, operation.time, tone, words);
        sales.extend(movement.order.as_ref().map(|_| (event, operation)));
    }
    let (&(last, second), earlier) = sales.split_last()?;
    if let Some(&(first, _)) = earlier.last() {
        draft.clash(first, last);
    }
    let sellers: Vec<&Operation> = sales.iter().map(|(_, operation)| *operation).collect();
    let seller = records.node(second);
    let has_several_sellers = sellers.iter().any(|sale| records.node(sale) != seller);
    let sellers_phrase =
        has_several_sellers.then(|| records.who(&sellers, ["took orders for it"; 2]));
    let claim = format!("{seller} oversold product {product} by {}", -stock);
    Some(Anomaly {
        detail: sellers_phrase,
        symptoms: earlier
            .iter()
            .map(|&(_, first)| Symptom::Oversold([first, second]))
            .collect(),
        ..Anomaly::new("oversold", claim, draft)
    })
}
