//! Makes frames from the faults that only an application's run has.

use domain::application::{BankErrorTiming, Note, Strike, Trial};
use domain::event::Fault;
use domain::ids::Endpoint;

use super::FilmBuilder;
use crate::{AppFault, FrameChange, Health, WireMessage};

const BANK_ERROR_REPLY: &str = "error 500";

impl FilmBuilder {
    /// Handles a note that `aegis app test` has logged about its fault. `Note::Trial` names the fault of the run, and
    /// `Note::Strike` marks a moment at which that fault is injected.
    pub(super) fn handle_application_note(&mut self, note: &Note) {
        match note {
            Note::Trial { trial } => self.trial = Some(*trial),
            Note::Strike { strike, replica, .. } => {
                let app_fault = match (self.trial, strike) {
                    (_, Strike::Flush) => AppFault::Flushed,
                    (Some(Trial::LateTimer), _) => AppFault::TimerHeld,
                    (Some(Trial::AllDown), _) => AppFault::AllDown,
                    (Some(Trial::ConnectionReset), _) => AppFault::ConnectionsReset,
                    (Some(Trial::LongJob), _) => AppFault::WorksLong,
                    (Some(Trial::RequestFails), Strike::Request { .. }) => AppFault::RequestWillFail,
                    _ => return,
                };
                self.begin_frame(FrameChange::AppFault(app_fault), replica.as_deref(), None);
            }
            Note::TimerLate { replica, late_ms, .. } => {
                self.replica(replica).health = Health::Up;
                self.begin_frame(
                    FrameChange::AppFault(AppFault::TimerLate(late_ms.unsigned_abs())),
                    Some(replica),
                    None,
                );
            }
            Note::BankFailed { attempt, error } => self.fail_payment(&attempt.replica, *error),
            Note::RowLost { attempt, slot } => {
                let tick = self.tick_of(slot);
                let payments = &mut self.current.bank.payments;
                let lost_index = payments
                    .iter()
                    .position(|payment| payment.replica == attempt.replica && Some(payment.tick) == tick);
                let Some(index) = lost_index else { return };
                // Without the lost payment, the tick's other accepted payments are numbered from 1 again.
                payments.remove(index);
                let remaining_payments =
                    payments.iter_mut().filter(|payment| Some(payment.tick) == tick && payment.nth.is_ok());
                remaining_payments.zip(1..).for_each(|(payment, nth)| payment.nth = Ok(nth));
                self.begin_frame(FrameChange::AppFault(AppFault::RowLost), Some(&attempt.replica), None);
            }
            _ => {}
        }
    }

    fn fail_payment(&mut self, name: &str, error: BankErrorTiming) {
        let app_fault = match error {
            BankErrorTiming::BeforePaying => AppFault::BankFails,
            BankErrorTiming::AfterPaying => AppFault::BankPaysAndFails,
        };
        // The replica never hears that its payment was accepted.
        if app_fault == AppFault::BankPaysAndFails
            && let Some(acceptance_frame) = self.film.frames.iter_mut().rfind(|frame| frame.who == [name])
        {
            acceptance_frame.messages.retain(|message| message.to != Endpoint::Bank || message.reply.is_none());
        }
        self.note_job(name, "the bank answered".into(), Some(BANK_ERROR_REPLY));
        let reply = WireMessage {
            reply: Some(BANK_ERROR_REPLY.to_owned()),
            ..WireMessage::request(name, Endpoint::Bank, String::new())
        };
        self.begin_frame(FrameChange::AppFault(app_fault), Some(name), Some(reply));
    }

    /// In these runs, a hold concerns a single request and not its whole link.
    pub(super) fn single_request_fault(&self, change: FrameChange, fault: &Fault) -> Option<AppFault> {
        match (self.trial?, fault, change) {
            (Trial::Race, Fault::Hold { .. }, FrameChange::FaultBegins) => Some(AppFault::WaitsForTurn),
            (Trial::RequestStalls, Fault::Hold { .. }, FrameChange::FaultBegins) => Some(AppFault::RequestStalls),
            (Trial::Race | Trial::RequestStalls, Fault::Hold { .. }, FrameChange::FaultEnds) => {
                Some(AppFault::TakesTurn)
            }
            _ => None,
        }
    }
}
