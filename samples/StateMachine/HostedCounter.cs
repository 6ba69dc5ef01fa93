using Microsoft.AspNetCore.Builder;
using RaftKv.Consensus;
using RaftKv.Extensions;

namespace Samples;

/// <summary>A replicated counter in ASP.NET Core. Its arguments are the settings of the section "Raft".</summary>
internal static class HostedCounter
{
    public static async Task RunAsync(string[] args)
    {
        var builder = WebApplication.CreateBuilder(args);
        builder.Services.AddStateMachine(builder.Configuration.GetSection("Raft"), (services, group) => new Counter());
        var app = builder.Build();
        app.MapHealthChecks("/health");
        app.MapPost("/add", (HostedGroups<long> counter) => counter.SubmitAsync(GroupId.First, new byte[] { 1 }));
        await app.RunAsync();
    }

    sealed class Counter : IStateMachine<long>
    {
        private long _count;

        public long Apply(LogIndex index, ReadOnlyMemory<byte> command) => ++_count;

        public long Query(ReadOnlyMemory<byte> query) => _count;

        public ISnapshotCut Cut() => SmallState.Cut(BitConverter.GetBytes(_count));

        public ISnapshotRestore BeginRestore() =>
            SmallState.Restore(state => _count = BitConverter.ToInt64(state.Span));
    }
}
