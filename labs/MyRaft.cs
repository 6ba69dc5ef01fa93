namespace Labs;

/// <summary>
/// Your Raft server. Begin with <see cref="Start"/>, and run <c>dotnet run -- 1</c>. It inherits the variables of the
/// paper's figure 2 from Judge/Api/RaftServer.cs. Judge/Api/IRaftHost.cs lists what <c>Host</c> can do.
/// </summary>
public sealed class MyRaft(IRaftHost host) : RaftServer(host)
{
    public override void Start()
    {
        // Lab 1: begin here. Set a timer that starts an election.
        // Labs 3 and 4: first take up what an earlier life of this server has saved.
    }

    public override RequestVoteReply OnRequestVote(RequestVote request) => throw new NotWrittenException(lab: 1);

    public override void OnRequestVoteReply(int from, RequestVote request, RequestVoteReply reply) =>
        throw new NotWrittenException(lab: 1);

    public override AppendEntriesReply OnAppendEntries(AppendEntries request) => throw new NotWrittenException(lab: 1);

    public override void OnAppendEntriesReply(int from, AppendEntries request, AppendEntriesReply reply) =>
        throw new NotWrittenException(lab: 1);

    public override int? Submit(object command) => throw new NotWrittenException(lab: 2);

    public override void Compact(int index, string data) => throw new NotWrittenException(lab: 4);

    public override InstallSnapshotReply OnInstallSnapshot(InstallSnapshot request) =>
        throw new NotWrittenException(lab: 4);

    public override void OnInstallSnapshotReply(int from, InstallSnapshot request, InstallSnapshotReply reply) =>
        throw new NotWrittenException(lab: 4);
}
