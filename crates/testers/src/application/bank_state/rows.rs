//! Turns the readings of the table `aegis.payments` into payments, and into payments that were lost.

use std::collections::BTreeSet;

use domain::application::Note;
use domain::event::{EffectAnswer, Kind};
use domain::ids::SinkName;

use super::{BankState, CallError, JobState};

/// A row of the table `aegis.payments`.
pub(in crate::application) struct PaymentRow {
    pub id: String,
    pub job: usize,
    pub item: Option<String>,
}

impl BankState {
    pub(in crate::application) fn uses_table(&self) -> bool {
        self.rows.is_some()
    }

    /// Whether the table is worth reading. It is not if the jobs call `/effect`.
    pub(in crate::application) fn may_get_rows(&self) -> bool {
        let mut silent = self.jobs.iter().filter(|job| job.answer.is_none());
        self.uses_table() || silent.any(|job| job.state == JobState::Ended || self.effects.is_empty())
    }

    /// Whether a job pays by a row, as far as its calls so far tell.
    pub(in crate::application) fn writes_row(&self, number: usize) -> bool {
        self.uses_table() && self.running(number).is_ok_and(|job| job.answer.is_none())
    }

    /// Takes all rows of the table. A new one is a payment, and one that is gone takes its payment back.
    pub(in crate::application) fn settle_rows(&mut self, rows: Vec<PaymentRow>) {
        let ids: BTreeSet<&String> = rows.iter().map(|row| &row.id).collect();
        if let Some(known) = &mut self.rows {
            for (_, (attempt, slot)) in known.extract_if(.., |id, _| !ids.contains(id)) {
                self.effects.entry(slot.clone()).and_modify(|effects| *effects -= 1);
                self.recorder.note(Kind::Application { note: Note::RowLost { attempt, slot } });
            }
        }
        if let Err(call_error) = rows.into_iter().try_for_each(|row| self.settle_row(row))
            && let Some(app_problem) = call_error.app_problem()
        {
            self.app_problem(app_problem, format!("The bank refused a row of aegis.payments: {call_error}."));
        }
    }

    fn settle_row(&mut self, row: PaymentRow) -> Result<(), CallError> {
        if self.rows.as_ref().is_some_and(|known| known.contains_key(&row.id)) {
            return Ok(());
        }
        let job = self.job(row.job)?;
        let attempt = job.attempt.clone();
        let slot = job.slot_of(row.item.as_deref())?;
        self.count_call(&slot.schedule)?;
        self.rows.get_or_insert_default().insert(row.id, (attempt.clone(), slot.clone()));
        self.settle(SinkName::Ledger, attempt, slot, EffectAnswer::Accepted);
        Ok(())
    }
}
