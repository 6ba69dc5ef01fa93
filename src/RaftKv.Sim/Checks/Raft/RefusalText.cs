using RaftKv.Consensus;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>Describes where a server stands, and the last message that it has dropped or denied.</summary>
internal static class RefusalText
{
    public static string Of(Raft raft)
    {
        var server = $"{raft.Id} ({raft.Role} in term {raft.Term})";
        if (raft.LastRefused is not { } last)
            return $"{server} has refused no message";
        var ago = Seconds.Duration(TimeSpan.FromTicks(raft.Now - last.At));
        return $"{server} refused {last.Kind} from {last.From} {ago} ago, because {last.Reason}";
    }
}
