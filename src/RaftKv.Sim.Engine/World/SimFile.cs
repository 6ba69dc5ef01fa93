using System.Runtime.InteropServices;

namespace RaftKv.Sim.World;

/// <summary>
/// A file on a simulated disk. It has the content that programs see (the page cache), and for each sector written since
/// the last flush all earlier versions, back to the durable one.
/// </summary>
/// <param name="name">The name of the new file.</param>
internal sealed class SimFile(string name)
{
    public const int SectorBytes = 512;

    private static readonly byte[] _blank = new byte[SectorBytes];

    private readonly Dictionary<int, int> _latest = [];
    private readonly List<Version> _versions = [];
    private readonly List<int> _lengths = [];
    private readonly SortedDictionary<int, byte[]> _dropped = [];
    private byte[] _saved = [];
    private byte[] _cache = [];
    private int _savedBytes;

    /// <summary>
    /// The first sector of the part that was never written. Its versions are zeros, so they need no space.
    /// </summary>
    private int _firstBlank;

    /// <summary>Its present name, or its last one when it is deleted.</summary>
    public string Name { get; set; } = name;

    public int Length { get; private set; }

    /// <summary>Whether a process has tried to delete the file while another program held it open.</summary>
    public bool HasOutlivedDeletion { get; set; }

    /// <summary>The number of sectors whose durable content may differ from the page cache.</summary>
    public int UnflushedSectors => _latest.Count + _dropped.Count;

    public int Read(long offset, Span<byte> destination)
    {
        if (offset >= Length)
            return 0;
        var source = _cache.AsSpan((int)offset, (int)Math.Min(destination.Length, Length - offset));
        source.CopyTo(destination);
        return source.Length;
    }

    public void Write(long offset, ReadOnlySpan<byte> data)
    {
        var end = checked((int)(offset + data.Length));
        if (end > Length)
            SetLength(end);
        Save((int)offset, end);
        data.CopyTo(_cache.AsSpan((int)offset));
    }

    public void SetLength(long length)
    {
        _lengths.Add(Length);
        if (length < Length)
        {
            Save((int)length, Length);
            _cache.AsSpan((int)length, Length - (int)length).Clear();
        }

        Length = checked((int)length);
        if (Length > _cache.Length)
            Array.Resize(ref _cache, Math.Max(RoundUp(Length), 2 * _cache.Length));
    }

    /// <summary>Makes the page cache durable, except for sectors that a failed flush has dropped.</summary>
    public void Flush()
    {
        if (_versions.Count > 0)
        {
            _latest.Clear();
            _versions.Clear();
            _savedBytes = 0;
        }

        _lengths.Clear();
    }

    /// <summary>
    /// Fails a flush as Linux does. The new data is dropped, but programs still see it, and a later flush believes that
    /// it was written.
    /// </summary>
    public void FailFlush()
    {
        foreach (var (sector, latest) in _latest)
        {
            var oldest = latest;
            while (_versions[oldest].Older >= 0)
                oldest = _versions[oldest].Older;
            _dropped.TryAdd(sector, Saved(oldest).ToArray());
        }

        Flush();
    }

    /// <summary>
    /// Restores a random version of each sector, from the durable one to the latest. The same happens to the length.
    /// </summary>
    public void LosePower(IDecisions decisions)
    {
        foreach (var (sector, durable) in _dropped)
            Restore(sector, durable);
        _dropped.Clear();
        var sectors = _latest.Keys.ToArray();
        Array.Sort(sectors);
        foreach (var sector in sectors)
        {
            var count = 1;
            for (var version = _latest[sector]; version >= 0; version = _versions[version].Older)
                count++;
            var survivor = _latest[sector];
            var age = decisions.Choose("sector", count);
            for (var older = 1; older < age; older++)
                survivor = _versions[survivor].Older;
            if (age > 0)
                Restore(sector, Saved(survivor));
        }

        var lengthAge = _lengths.Count == 0 ? 0 : decisions.Choose("length", _lengths.Count + 1);
        if (lengthAge > 0)
            SetLength(_lengths[^lengthAge]);
        Flush();
    }

    /// <summary>What a power loss would leave of this file, which stays as it is. Only read the result.</summary>
    public SimFile AfterPowerLoss(IDecisions decisions)
    {
        if (UnflushedSectors == 0 && _lengths.Count == 0)
            return this;
        var copy = new SimFile(Name) { Length = Length, _cache = [.. _cache], _firstBlank = _firstBlank };
        copy._saved = [.. _saved];
        copy._savedBytes = _savedBytes;
        copy._versions.AddRange(_versions);
        copy._lengths.AddRange(_lengths);
        foreach (var (sector, version) in _latest)
            copy._latest.Add(sector, version);
        foreach (var (sector, durable) in _dropped)
            copy._dropped.Add(sector, durable);
        copy.LosePower(decisions);
        return copy;
    }

    /// <summary>Flips one bit on the disk.</summary>
    public void FlipBit(long offset, int bit)
    {
        _cache[offset] ^= (byte)(1 << bit);
        _firstBlank = Math.Max(_firstBlank, (int)offset / SectorBytes + 1);
    }

    private void Save(int start, int end)
    {
        for (var sector = start / SectorBytes; sector * SectorBytes < end; sector++)
        {
            var version = _versions.Count;
            var content = -1;
            if (_dropped.Count > 0 && _dropped.Remove(sector, out var durable))
                durable.CopyTo(Room(out content));
            else if (sector < _firstBlank)
                _cache.AsSpan(sector * SectorBytes, SectorBytes).CopyTo(Room(out content));
            ref var latest = ref CollectionsMarshal.GetValueRefOrAddDefault(_latest, sector, out var exists);
            _versions.Add(new Version(exists ? latest : -1, content));
            latest = version;
        }

        _firstBlank = Math.Max(_firstBlank, RoundUp(end) / SectorBytes);
    }

    private Span<byte> Room(out int content)
    {
        content = _savedBytes;
        _savedBytes += SectorBytes;
        if (_saved.Length < _savedBytes)
            Array.Resize(ref _saved, Math.Max(4 * SectorBytes, 2 * _saved.Length));
        return _saved.AsSpan(content, SectorBytes);
    }

    private ReadOnlySpan<byte> Saved(int version) =>
        _versions[version].Content is >= 0 and var content ? _saved.AsSpan(content, SectorBytes) : _blank;

    private void Restore(int sector, ReadOnlySpan<byte> content) => content.CopyTo(_cache.AsSpan(sector * SectorBytes));

    private static int RoundUp(int length) => (length + SectorBytes - 1) / SectorBytes * SectorBytes;

    /// <param name="Older">The previous version; -1: this is the durable one.</param>
    /// <param name="Content">The position in the saved bytes; -1: the sector is all zeros.</param>
    private readonly record struct Version(int Older, int Content);
}
