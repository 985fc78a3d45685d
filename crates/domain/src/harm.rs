//! The kinds of harm that the search "How can this break?" looks for.

#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Harm {
    /// Two payments are accepted for the same slot.
    Double,
    /// Two payments are accepted for the same slot. Before the first payment, both replicas were in their critical
    /// sections at once.
    TwoHolders,
    /// Every replica has finished the slot or is dead, and the slot is not paid.
    Lost,
}

impl Harm {
    pub const ALL: [Harm; 3] = [Harm::Double, Harm::TwoHolders, Harm::Lost];

    pub fn name(self) -> &'static str {
        self.into()
    }

    pub fn title(self) -> &'static str {
        match self {
            Harm::Double => "Double payment",
            Harm::TwoHolders => "Double payment by two holders at once",
            Harm::Lost => "Lost payment",
        }
    }
}
