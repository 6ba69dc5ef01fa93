using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Hosting;
using RaftKv.Server;

namespace Samples;

/// <summary>One of three servers on sockets and files. Its arguments: 1, 2 or 3, and at first "init".</summary>
internal static class RealServer
{
    public static async Task RunAsync(string[] args)
    {
        var id = int.Parse(args[0]);
        var members = new Configuration(Enumerable.Range(1, 3).Select(member =>
            new Member(new NodeId(member), $"127.0.0.1:{7100 + member}", MemberRole.Voter)));
        var options = new ReplicaOptions { Raft = new RaftOptions { Id = new NodeId(id) } };
        using var logging = LoggerFactory.Create(log => log.AddSimpleConsole());
        using var machine = new LocalMachine($"node{id}", $"data/node{id}", logging);
        var self = new RaftNodeOptions { ClusterId = "counters", Id = new(id), Address = $"127.0.0.1:{7100 + id}" };
        var server = await machine.RunAsync(async platform =>
        {
            if (args is [_, "init"])
                await RaftNode.FoundAsync(self.ClusterId, self.Id, members, self.Storage, platform.Disk);
            var replica = await new RaftNode(self, platform).StartGroupAsync(GroupId.First, options, new Counter());
            replica.Failed += ExceptionDispatchInfo.Throw;
            return replica;
        });
        while (Console.ReadLine() is not null)
            Console.WriteLine(await machine.RunAsync(_ => server.ProposeAsync(new byte[] { 1 })));
    }

    // Counts bytes.
    sealed class Counter : IStateMachine<long>
    {
        private long _count;

        public long Apply(LogIndex index, ReadOnlyMemory<byte> command) => _count += command.Length;

        public long Query(ReadOnlyMemory<byte> query) => _count;

        public ISnapshotCut Cut() => SmallState.Cut(BitConverter.GetBytes(_count));

        public ISnapshotRestore BeginRestore() =>
            SmallState.Restore(state => _count = BitConverter.ToInt64(state.Span));
    }
}
