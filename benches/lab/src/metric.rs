//! The names and units of the metrics.

use crate::results::Metric;

impl Metric {
    /// Returns the unit that is printed after a value.
    pub(crate) const fn unit(self) -> &'static str {
        match self {
            Self::StartSpan
            | Self::First
            | Self::Half
            | Self::Last
            | Self::FullViewAfter
            | Self::FullView => "s",
            Self::Reporters
            | Self::Doubters
            | Self::FalseDowns
            | Self::BlackoutsReported
            | Self::BlamedByFaulty
            | Self::DownsAfter
            | Self::LinkShown
            | Self::ReceiveDrops => "",
            Self::BulkDropped | Self::PairsReported => "%",
            Self::SentBytes | Self::SentBytesLasting | Self::SentBytesMax => "B/s",
            Self::SentPackets => "/s",
            Self::Cpu | Self::RunDelay => "s/min",
            Self::Resident | Self::Private | Self::Proportional => "MiB",
        }
    }

    /// Returns whether it is a count that must meet its goal in every trial.
    pub(crate) const fn is_count(self) -> bool {
        matches!(
            self,
            Self::Reporters
                | Self::FalseDowns
                | Self::BlackoutsReported
                | Self::BlamedByFaulty
                | Self::DownsAfter
                | Self::LinkShown
        )
    }

    /// Returns a short description.
    pub(crate) const fn about(self) -> &'static str {
        match self {
            Self::First => "first observer reports",
            Self::Half => "half of the observers report",
            Self::Last => "last observer reports",
            Self::Reporters => "observers that report",
            Self::PairsReported => "pairs reported",
            Self::Doubters => "observers that suspect",
            Self::FalseDowns => "false downs",
            Self::BlackoutsReported => "blackouts reported as a death",
            Self::BlamedByFaulty => "healthy agents it reported down",
            Self::FullViewAfter => "full view after the fault",
            Self::FullView => "full view",
            Self::StartSpan => "time to start all",
            Self::DownsAfter => "downs after the fault",
            Self::LinkShown => "agents that show the link",
            Self::BulkDropped => "bulk traffic dropped",
            Self::SentBytes => "sent by a node",
            Self::SentBytesLasting => "sent by a node after days",
            Self::SentBytesMax => "sent by the busiest node",
            Self::SentPackets => "packets sent by a node",
            Self::Cpu => "processor time of an agent",
            Self::Resident => "resident memory of an agent",
            Self::Private => "private memory of an agent",
            Self::Proportional => "proportional memory (PSS)",
            Self::RunDelay => "waited for a processor",
            Self::ReceiveDrops => "datagrams dropped by receivers",
        }
    }
}
