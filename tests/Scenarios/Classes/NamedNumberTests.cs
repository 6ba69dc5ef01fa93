using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>A version gives a name to a number that the values of an enum already hold.</summary>
public sealed class NamedNumberTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(7)]
    public void Results_arguments_timers_and_snapshots_keep_the_number(int number) => ClassLab.Run<Unnamed>(async lab =>
    {
        var fault = (Unnamed.Fault)number;
        for (var id = 1; id <= 3; id++)
        {
            Assert.Equal(fault, await lab.Client<Unnamed>().CallAsync(d => d.Report(fault)));
            Assert.Equal(default, await lab.Client<Unnamed>().CallAsync(d => d.Unset()));
            lab.Cluster.Leader.Replica.Snapshots.TakeNow();
            await lab.RestAsync();
            Assert.Empty(lab.Faults);
            await lab.DeployAsync<Named>(id);
            await lab.LeadAsync(id);
        }

        Assert.Equal([2, 2, 2], lab.Versions);
        Assert.Equal(3, await lab.Client<Named>().CallAsync(d => d.Count((Named.Fault)number)));
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void A_call_with_the_new_name_is_rejected_until_its_version_begins() => ClassLab.Run<Unnamed>(async lab =>
    {
        await lab.DeployAsync<Named>(1);
        await lab.LeadAsync(1);
        await Assert.ThrowsAsync<KvRejectedException>(
            () => lab.Client<Named>().CallAsync(d => d.Report(Named.Fault.Heat)));
    });

    [Fact]
    public void A_replay_keeps_the_results_of_release_0_6_0() => ClassLab.Run<Unnamed>(async lab =>
    {
        var devices = lab.Client<Unnamed>();
        await devices.CallAsync(d => d.Reset());
        await lab.RestAsync();
        await lab.Cluster.StopAsync(3);
        await lab.DeployAsync<Named>(1, 2);
        foreach (var server in lab.Cluster.Servers)
            ThrowAtNewNames(server.StateMachine.State.Class, command: 2);
        await Assert.ThrowsAsync<MethodFailedException>(() => devices.CallAsync(d => d.Reset()));
        await lab.RestAsync();

        await lab.DeployAsync<Named>(1);

        Assert.Empty(lab.Faults);
        Assert.Equal(lab.Server(2).StateMachine.StateHash, lab.Server(1).StateMachine.StateHash);
        Assert.Equal(1, ((ClassInstance)lab.Server(1).StateMachine.State.Class.Object.Instance).Timers.Count);
        Assert.Null(lab.Server(1).StateMachine.State.Class.Logged);
    });

    /// <summary>Lets a server run one command as release 0.6.0 does.</summary>
    private static void ThrowAtNewNames(ClassState state, long command)
    {
        state.Logged = new LoggedResults();
        state.Logged.Add(new ClassStamp(1, new(1), command, [ClassMethod.HashOfUnstorable]));
    }

    private abstract class Devices<TFault>
        where TFault : struct
    {
        private readonly Dictionary<TFault, int> _counts = [];

        public TFault Report(TFault fault)
        {
            _counts[fault] = Count(fault) + 1;
            Replicated.CallAt(Replicated.Time.GetUtcNow().AddDays(1), () => Report(fault));
            return fault;
        }

        public TFault Reset() => Report(default);

        [Query]
        public int Count(TFault fault) => _counts.GetValueOrDefault(fault);

        [Query]
        public TFault Unset() => _counts.Keys.FirstOrDefault(_ => false);
    }

    [ClassVersion(1)]
    private sealed class Unnamed : Devices<Unnamed.Fault>
    {
        public enum Fault
        {
            Power = 1,
        }
    }

    [ClassVersion(2)]
    private sealed class Named : Devices<Named.Fault>
    {
        public enum Fault
        {
            None = 0,
            Power = 1,
            Heat = 7,
        }
    }
}
