using System.Diagnostics.CodeAnalysis;
using RaftKv.Diagnostics;

namespace RaftKv.Sim.Checks;

/// <summary>A promise of the manual to an operator.</summary>
/// <param name="Name">The name of the property.</param>
/// <param name="Explanation">What it demands, and how the product achieves it.</param>
internal sealed record Promise(string Name, string Explanation)
{
    public static readonly Promise Backup = new(
        "a backup has every write acknowledged before it began",
        "A server reads its backup after a read barrier, and the file gets its name when it is whole and durable.");

    public static readonly Promise Keep = new(
        "only old backups are deleted",
        "`--keep` deletes the oldest backups of the same cluster, incarnation and group, and no other file.");

    public static readonly Promise Restore = new(
        "a restored store equals its source",
        "A restore or a recovery keeps keys, versions, leases, sessions and users. A recovery takes the newest log.");

    public static readonly Promise Revisions = new(
        "revisions and fencing tokens never go back",
        "Clients have seen revisions that a backup lacks. So a restore or a recovery moves the revision far ahead.");

    public static readonly Promise Watch = new(
        "a watch misses nothing in silence",
        "A restore or a recovery loses changes. So it compacts the history, and an open watch fails.");

    public static readonly Promise Identity = new(
        "two clusters never exchange an entry",
        "Clusters of the same name have different fingerprints. A node handles no message before it has read its own.");

    public static readonly Promise WholeOrNothing = new(
        "a command finishes or leaves nothing",
        "After a failure or a crash, a directory has all of the command's result, or the command can run again.");

    public static readonly Promise Refusal = new(
        "a mistake is refused",
        "Options that contradict the data, damaged or foreign files and writes to internal keys change nothing.");

    public static readonly Promise Repair = new(
        "damage is found and repaired",
        "A node never serves damaged data. The others commit a new entry, and give it a snapshot with that entry.");

    public static readonly Promise Health = new(
        "a node that reports ready can serve",
        "Each check of `/readyz` and of `client status` fails while its fault lasts, and passes after that.");

    public static readonly Promise Upgrade = new(
        "a new format waits for the last node",
        "The leader writes a command in a new format only when the members' releases can read it.");

    public static readonly Promise Placement = new(
        "members and shards are where the operator wants them",
        "A command that changes the members or moves shards ends when the change is complete.");

    public static readonly Promise Room = new(
        "a node gets no more than it can hold",
        "A shard stops growing when one of its nodes is full, and a command refuses a move that would fill a node.");

    public static readonly Promise Growth = new(
        "a shard grows while its nodes have room",
        "The nodes exchange their limits and the sizes of their shards. A full node stops only its own shards.");

    public static readonly Promise LostData = new(
        "a member that has lost its data does not start",
        "etcd's flags stay the same after a loss. So a member without data asks the others whether it has run.");

    public static readonly Promise OneDirectory = new(
        "a voter has one directory",
        "A voter that starts without its data has forgotten its votes. It stays out until its own directory is back.");

    public static readonly Promise OneFounding = new(
        "nobody founds a cluster beside its own",
        "A member without data founds only with a majority of new founders, and while no cluster calls or refuses it.");

    public static readonly Promise Join = new(
        "a new member enters the cluster that it has asked",
        "It stores the ids of the cluster whose members its options name, and ignores the calls of other clusters.");

    public static readonly Promise LostFiles = new(
        "a node that loses its files says so",
        "It withdraws from its cluster within seconds, keeps running for a backup, and leaves its other files alone.");

    public static readonly Promise Embedded = new(
        "a node in a user's program is as safe as `serve`",
        "It keeps acknowledged writes, applies the stored users and fits into its heap, without a host's help.");

    public static readonly Promise PassingHeap = new(
        "a full heap leaves no trace",
        "A class that keeps its size goes on. One that grows is told whose heap is full. No operator is needed later.");

    public static readonly Promise OutgrownHeap = new(
        "one full heap stops no write",
        "The state grows on the others. That process lives, fails its status, and catches up when it has memory.");

    public static readonly Promise MachineWaits = new(
        "a state machine that waits for disk space is no worse than an exit",
        "Its server answers at once, hands its leadership over and reports the fault. Later it goes on by itself.");

    public static readonly Promise OrderOfCalls = new(
        "an asynchronous state machine gets its calls in order",
        "Each start clears the state. Commands, queries, cuts, restores and the stop then wait in one queue.");

    public static readonly Promise Progress = new(
        "the operator's commands succeed", "When the faults have ended, each command ends, and the cluster works.");

    /// <summary>Explains a property; null if it is no promise to an operator.</summary>
    public static string? Explain(string property) => typeof(Promise).GetFields()
        .Select(field => (Promise)field.GetValue(null)!).FirstOrDefault(each => each.Name == property)?.Explanation;

    /// <summary>Fails the run unless a condition holds.</summary>
    public void Require([DoesNotReturnIf(false)] bool holds, string otherwise)
    {
        if (!holds)
            throw Broken(otherwise);
    }

    public InvariantViolationException Broken(string details) => new(Name, details);
}
