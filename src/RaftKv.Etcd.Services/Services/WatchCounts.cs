namespace RaftKv.Etcd.Services;

/// <summary>The numbers of a member's open watches, for its metrics.</summary>
internal sealed class WatchCounts
{
    public int Streams { get; set; }

    public int Watches { get; set; }
}
