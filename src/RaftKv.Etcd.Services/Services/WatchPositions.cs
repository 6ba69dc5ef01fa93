using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>Knows where the watches of a stream stand, so that a request for progress need not visit them.</summary>
internal sealed class WatchPositions
{
    private static readonly Comparer<Watch> _byStart =
        Comparer<Watch>.Create(static (one, other) => (one.Start, one.Id).CompareTo((other.Start, other.Id)));

    private readonly SortedSet<Watch> _early = new(_byStart);
    private readonly Action _onWake;

    // The number of watches that neither wait for a change nor have ended.
    private int _reading;

    public WatchPositions() => _onWake = () => _reading++;

    /// <summary>Whether each watch has ended, or has read all its changes up to the store's present revision.</summary>
    public bool AreCurrent => _reading == 0;

    /// <summary>The watch with the latest start among those that began ahead of the store.</summary>
    public Watch? Furthest => _early.Max;

    public void Add(Watch watch, bool isAhead)
    {
        _reading++;
        if (isAhead)
            _early.Add(watch);
    }

    /// <summary>Notes that a watch has read everything, until its wait ends.</summary>
    public void Pause(WaitingWatches.Waiting waiting)
    {
        _reading--;
        waiting.OnWake = _onWake;
    }

    /// <summary>Marks a watch as ended, unless it is already. It must not wait any more.</summary>
    public void End(Watch watch)
    {
        if (watch.HasEnded)
            return;
        watch.HasEnded = true;
        _reading--;
        _early.Remove(watch);
    }
}
