namespace RaftKv.Consensus;

/// <summary>A message that a server has dropped or denied. That is too usual for the log.</summary>
/// <param name="Kind">The kind of the message.</param>
/// <param name="From">Its sender.</param>
/// <param name="Reason">A constant text.</param>
/// <param name="At">The server's time in ticks.</param>
internal readonly record struct RefusedMessage(MessageKind Kind, NodeId From, string Reason, long At);
