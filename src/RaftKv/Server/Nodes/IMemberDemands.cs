namespace RaftKv.Server;

/// <summary>What the state of a group demands of the nodes that hold it.</summary>
internal interface IMemberDemands
{
    /// <summary>See <see cref="KeyValue.RecordedFormat.Protocol"/>.</summary>
    int RecordedProtocol { get; }

    /// <summary>Lets the leader record what the present members have, before a change adds an unknown one.</summary>
    void RecordFormat();

    /// <summary>Says how much memory a learner lacks; <see langword="null"/> if it has room for the state.</summary>
    string? WhyTooSmall(Wire.Hello learner);
}
