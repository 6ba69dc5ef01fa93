namespace RaftKv.KeyValue;

/// <summary>
/// A user's class that a store hosts beside its keys. The class gets the store's sessions, snapshots and operations.
/// </summary>
internal interface IHostedClass
{
    /// <summary>The name of the class, for messages.</summary>
    string Name { get; }

    /// <summary>Why the class cannot run a call or a query in any state; <see langword="null"/> if it can.</summary>
    string? WhyUnknown(KvRequest request);

    /// <summary>Creates the state before the first command.</summary>
    IHostedInstance Create();

    /// <summary>Creates the state that <see cref="IHostedInstance.Save"/> has written.</summary>
    /// <exception cref="InvalidDataException">The bytes do not fit the class.</exception>
    IHostedInstance Load(ReadOnlyMemory<byte> state);
}

/// <summary>One replica's instance of a <see cref="IHostedClass"/>.</summary>
internal interface IHostedInstance
{
    /// <summary>Runs a call or a query that the class knows. An exception stops the replica.</summary>
    /// <param name="request">The request.</param>
    /// <param name="commands">The number of calls before it, since the cluster was founded.</param>
    KvResult Run(KvRequest request, long commands);

    /// <summary>Encodes the whole state.</summary>
    byte[] Save();
}
