using System.Buffers.Binary;
using RaftKv.KeyValue;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Records the puts and reads behind a bottleneck, and compares their answers with what the servers apply. Each value
/// begins with the number of its put.
/// </summary>
internal sealed class LoadHistory
{
    private const string Property = "answers agree with the log";

    private readonly SimWorld _world;
    private readonly List<Put> _puts = [];
    private int _reads;

    public LoadHistory(SimWorld world, SimCluster cluster)
    {
        _world = world;
        cluster.ServerStarted += (_, server, _, _) =>
            server.StateMachine.Applied += (_, command, result) => OnApplied(command, result);
    }

    public int Operations => _puts.Count + _reads;

    public int UnknownOperations => _puts.Count(put => put is { IsAcknowledged: false, IsRefused: false });

    /// <summary>The highest revision that a client has been told.</summary>
    public long SeenRevision { get; private set; }

    /// <summary>Begins a put, and returns its value, which has at least this length.</summary>
    public byte[] BeginPut(int bytes)
    {
        _puts.Add(new Put(_puts.Count + 1, SeenRevision));
        var value = new byte[Math.Max(bytes, sizeof(int))];
        BinaryPrimitives.WriteInt32LittleEndian(value, _puts.Count);
        return value;
    }

    public void Acknowledged(byte[] value, long revision)
    {
        var put = PutOf(value)!;
        put.IsAcknowledged = true;
        if (put.Revision != revision || revision <= put.SeenBefore)
            _world.Fail(Property, $"a client is told revision {revision} for {put}");
        SeenRevision = Math.Max(SeenRevision, revision);
    }

    /// <summary>Records the answer that a put was not and will not be applied.</summary>
    public void Refused(byte[] value)
    {
        var put = PutOf(value)!;
        put.IsRefused = true;
        CheckRefusal(put);
    }

    /// <param name="seenBefore">The <see cref="SeenRevision"/> when the read began.</param>
    /// <param name="revision">The revision of its answer.</param>
    public void Read(long seenBefore, long revision)
    {
        _reads++;
        if (revision < seenBefore)
            _world.Fail(Property, $"a read shows revision {revision}, although a client has seen {seenBefore} before");
        SeenRevision = Math.Max(SeenRevision, revision);
    }

    private void OnApplied(KvCommand command, KvResult result)
    {
        if (command.Operation != KvOperation.Put || result.Status != KvStatus.Ok
            || PutOf(command.Value.Span) is not { } put)
            return;
        put.Revision ??= result.Revision;
        if (put.Revision != result.Revision)
            _world.Fail(Property, $"put {put.Number} is applied at revisions {put.Revision} and {result.Revision}");
        CheckRefusal(put);
    }

    private void CheckRefusal(Put put)
    {
        if (put is { IsRefused: true, Revision: { } revision })
            _world.Fail(Property, $"put {put.Number} is applied at revision {revision}, but was called not applied");
    }

    /// <summary>The values of other writers have only zeros.</summary>
    private Put? PutOf(ReadOnlySpan<byte> value) =>
        BinaryPrimitives.TryReadInt32LittleEndian(value, out var number) && number > 0 ? _puts[number - 1] : null;

    private sealed record Put(int Number, long SeenBefore)
    {
        /// <summary>The revision at which a server has applied it.</summary>
        public long? Revision { get; set; }

        public bool IsAcknowledged { get; set; }

        public bool IsRefused { get; set; }
    }
}
