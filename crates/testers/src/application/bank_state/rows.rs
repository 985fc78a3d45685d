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
    pub(in crate::application) fn is_table_worth_reading(&self) -> bool {
        let mut jobs_without_effect = self.jobs.iter().filter(|job| job.answer.is_none());
        self.uses_table()
            || jobs_without_effect.any(|job| job.state == JobState::Ended || self.payment_counts.is_empty())
    }

    /// Whether a job pays by a row, as far as its calls so far tell.
    pub(in crate::application) fn writes_row(&self, job_index: usize) -> bool {
        self.uses_table() && self.running_job(job_index).is_ok_and(|job| job.answer.is_none())
    }

    /// Takes all rows of the table. A new one is a payment, and one that is gone takes its payment back.
    pub(in crate::application) fn settle_rows(&mut self, rows: Vec<PaymentRow>) {
        let current_ids: BTreeSet<&String> = rows.iter().map(|row| &row.id).collect();
        if let Some(known_rows) = &mut self.rows {
            for (_, (attempt, slot)) in known_rows.extract_if(.., |id, _| !current_ids.contains(id)) {
                self.payment_counts.entry(slot.clone()).and_modify(|payment_counts| *payment_counts -= 1);
                self.recorder.note(Kind::Application { note: Note::RowLost { attempt, slot } });
            }
        }
        let settled = rows.into_iter().try_for_each(|row| self.settle_row(row));
        if let Err(call_error) = settled
            && let Some(app_problem) = call_error.app_problem()
        {
            self.log_app_problem(app_problem, format!("The bank refused a row of aegis.payments: {call_error}."));
        }
    }

    fn settle_row(&mut self, row: PaymentRow) -> Result<(), CallError> {
        if self.rows.as_ref().is_some_and(|known_rows| known_rows.contains_key(&row.id)) {
            return Ok(());
        }
        let job = self.job(row.job)?;
        let attempt = job.attempt.clone();
        let slot = self.slot_of(job, row.item.as_deref())?;
        self.count_call(&slot.schedule)?;
        self.rows.get_or_insert_default().insert(row.id, (attempt.clone(), slot.clone()));
        self.record_settlement(SinkName::Ledger, attempt, slot, EffectAnswer::Accepted);
        Ok(())
    }
}
