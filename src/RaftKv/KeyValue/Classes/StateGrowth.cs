namespace RaftKv.KeyValue;

/// <summary>Bounds how far the state of a class has grown since its last survey. No result depends on it.</summary>
/// <remarks>
/// The state cannot keep more than its commands have allocated, but most of that may be garbage. It also cannot grow
/// without the heap, so the smaller figure counts. Memory that the rest of the program frees meanwhile can hide as much
/// growth until the next survey. A survey walks the whole state, and may block calls. So a GC of the young generations
/// comes first: it costs the application a few more collections, but temporary objects then block no call.
/// </remarks>
internal sealed class StateGrowth(IProcessHeap? heap)
{
    /// <summary>New objects count twice, because their snapshot needs memory, too.</summary>
    private const int SizePerHeapByte = 2;

    // The commands and their allocations so far, and at the beginning of the last survey that has ended.
    private (long Commands, long Bytes) _allocated;
    private (long Commands, long Bytes) _surveyed;
    private long _allocatedAtCollection;

    // The live heap at that survey, and its growth up to the last collection that this class has asked for.
    private long _heapBaseline;
    private long _heapGrowth;

    /// <summary>The most by which <see cref="StateSurvey.MemoryBytes"/> has grown.</summary>
    public long Bytes { get; private set; }

    /// <summary>Whether a command has run since the last survey.</summary>
    public bool HasChanged => _allocated != _surveyed;

    /// <summary>The number of commands that have run on this server.</summary>
    public long CommandsRun => _allocated.Commands;

    /// <summary>How many of them the last survey has seen.</summary>
    public long CommandsSurveyed => _surveyed.Commands;

    public void Add(in CallOutcome command)
    {
        _allocated = (_allocated.Commands + 1, _allocated.Bytes + command.GrowthBytes);
        Bytes += command.GrowthBytes;
    }

    /// <summary>Takes the garbage out of <see cref="Bytes"/>.</summary>
    /// <param name="toleratedBytes">The growth that is not worth a collection.</param>
    /// <param name="instances">The number of instances that grow with each command.</param>
    public void Measure(long toleratedBytes, int instances)
    {
        if (heap is null || Bytes <= toleratedBytes)
            return;
        LimitTo(heap.UsedBytes, instances);
        if (Bytes <= toleratedBytes || _allocated.Bytes - _allocatedAtCollection <= toleratedBytes)
            return;
        _allocatedAtCollection = _allocated.Bytes;
        heap.CollectYoung();
        _heapGrowth = LimitTo(heap.UsedBytes, instances);
        // Long arrays, and the garbage of surveys and snapshots, are in the old generation.
        if (Bytes > toleratedBytes)
            heap.CollectInBackground();
    }

    /// <summary>Notes the beginning of a survey. Commands go on during that of a shadow.</summary>
    public Mark BeginSurvey(int instances)
    {
        if (heap is not null)
            LimitTo(heap.UsedBytes, instances);
        return new Mark(_allocated, Bytes, heap?.LiveBytes ?? 0);
    }

    /// <summary>The most by which the state had grown when a survey began.</summary>
    public long BytesAt(Mark mark) => Math.Min(mark.GrowthBytes, mark.Allocated.Bytes - _surveyed.Bytes);

    /// <param name="mark">The beginning of the survey.</param>
    /// <param name="objectBytes">The memory of all instances. The last full collection may have seen less.</param>
    public void EndSurvey(Mark mark, long objectBytes)
    {
        _surveyed = mark.Allocated;
        Bytes = _allocated.Bytes - _surveyed.Bytes;
        _allocatedAtCollection = _surveyed.Bytes;
        _heapBaseline = Math.Max(mark.LiveBytes, objectBytes);
        _heapGrowth = 0;
    }

    /// <returns>The growth of the heap.</returns>
    private long LimitTo(long usedBytes, int instances)
    {
        // Something has died since the survey. That must hide neither later growth, nor the growth seen so far.
        if (usedBytes < _heapBaseline)
            _heapBaseline = usedBytes - _heapGrowth;
        var heapGrowth = usedBytes - _heapBaseline;
        Bytes = Math.Min(Bytes, heapGrowth * SizePerHeapByte / instances);
        return heapGrowth;
    }

    public sealed record Mark((long Commands, long Bytes) Allocated, long GrowthBytes, long LiveBytes);
}
