//! Describes single operations of an imported history, and the history as a whole.

use super::error::line_of;
use super::operations::assemble::{Processes, spell};
use super::syntax::events::Event;
use super::syntax::reader::OtherEvents;
use super::syntax::scan::Raw;
use super::syntax::words::{Function, Type};
use super::{ImportedHistory, Model, record};
use crate::linear::columns::Columns;
use crate::linear::{Checkable, Described, Ending, Source};

impl ImportedHistory {
    /// What holds of a history that is not linearizable: [`crate::linear::levels::grade`] for the same operations.
    /// `None` for models and values that are not graded, and for histories that are too large for it. `report` must be that
    /// on the whole history.
    pub fn levels(&self, report: &crate::linear::Report) -> Option<crate::linear::levels::Levels> {
        let lists = match self.model? {
            Model::Register => false,
            Model::Append => true,
            Model::Kv | Model::Mutex | Model::Set | Model::Counter | Model::Transactions | Model::Bank => {
                return None;
            }
        };
        let history = record::record(&self.script, lists, &self.reading);
        let is_affordable = crate::linear::levels::is_affordable(&history);
        let levels = (is_affordable && history.keys.len() == report.keys.len())
            .then(|| crate::linear::levels::grade(&history, report))?;
        // Where values repeat it is not known what a read saw, and a level of the other keys would be no answer.
        (levels.not_graded == 0).then_some(levels)
    }
}

impl ImportedHistory {
    /// Checks the transactions, if it is a history of such; clients have the names that they have in the history.
    pub fn check_transactions(
        &self,
        options: &crate::linear::Options,
    ) -> Option<crate::transactions::Report> {
        let mut report = self.transactions.as_ref()?.check(options);
        for step in report.anomalies.iter_mut().flat_map(|anomaly| &mut anomaly.steps) {
            let process = &mut step.transaction.process;
            if let Some(name) = process.parse().ok().and_then(|number: i64| self.clients.get(&number)) {
                process.clone_from(name);
            }
        }
        Some(report)
    }
}

impl AsRef<Columns> for ImportedHistory {
    fn as_ref(&self) -> &Columns {
        &self.columns
    }
}

/// Lets `check_imported` take pointers to a history, which a generic argument does not dereference by itself.
/// Implementing `AsRef<Columns>` for them instead would make `boxed.as_ref()` ambiguous in users' code.
macro_rules! checkable_through {
    ($($pointer:ty),*) => {$(
        impl Checkable for $pointer {
            fn columns_and_source(&self) -> (&Columns, &dyn Source) {
                ImportedHistory::columns_and_source(self)
            }
        }
    )*};
}

checkable_through!(
    &ImportedHistory,
    &mut ImportedHistory,
    Box<ImportedHistory>,
    std::rc::Rc<ImportedHistory>,
    std::sync::Arc<ImportedHistory>
);

impl Source for ImportedHistory {
    /// Reads the file again and picks the operations out: nothing of the text is kept for operations that are no
    /// evidence.
    fn describe(&self, rows: &[u32]) -> Vec<Described> {
        let text = &self.script.text;
        let mut described = vec![Described::default(); rows.len()];
        let mut processes = Processes::new(&self.reading);
        let mut next = 0;
        let result = self.script.each(&mut OtherEvents::default(), |event| {
            let Some(open) = processes.follow(event, next)? else { return Ok(()) };
            next += u32::from(event.kind == Type::Invoke);
            for (n, _) in rows.iter().enumerate().filter(|(_, r)| **r == open.operation) {
                note(&mut described[n], event, text);
            }
            Ok(())
        });
        debug_assert!(result.is_ok(), "a text that was read once can be read again");
        for open in described.iter_mut().filter(|it| it.line.is_some() && it.completed_line.is_none()) {
            open.text.push_str(" (never completed)");
        }
        described
    }
}

/// Adds what an event says of an operation.
fn note(described: &mut Described, event: &Event<'_>, text: &[u8]) {
    let ms = event.ns().map(|ns| ns as f64 / 1e6);
    let line = Some(line_of(text, event.offset));
    let function = format!("{:?}", event.function).to_lowercase();
    match event.kind {
        Type::Invoke => {
            described.process = event.client();
            described.invoked_ms = ms;
            described.line = line;
            let argument = match event.value {
                Raw::Nil => String::new(),
                value => format!(" {}", spell(value)),
            };
            described.text = format!("{function}{argument}");
        }
        kind => {
            described.completed_line = line;
            if kind != Type::Info {
                described.completed_ms = ms;
            }
            if !matches!(event.node, Raw::Nil) {
                described.node = Some(spell(event.node));
            }
            described.ending = match kind {
                Type::Ok => Ending::Ok,
                Type::Fail => Ending::Failed,
                Type::Info | Type::Invoke => Ending::Unknown,
            };
            let invoked = &described.text;
            described.text = match (kind, event.function) {
                (Type::Info, _) => format!("{invoked} (unknown outcome)"),
                (Type::Fail, _) => format!("{invoked} (failed)"),
                (_, Function::Read | Function::Get) => format!("{function} {}", spell(event.value)),
                _ => invoked.to_owned(),
            };
        }
    }
}
