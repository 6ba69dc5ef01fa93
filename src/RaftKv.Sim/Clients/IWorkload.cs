using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// The clients of a seed, with the checks of what they saw. The constructor adds their hosts to the world.
/// </summary>
internal interface IWorkload
{
    /// <summary>The calls that wait for an answer, as text.</summary>
    IEnumerable<string> Waiting { get; }

    /// <summary>Whether all clients have ended.</summary>
    bool IsDone { get; }

    /// <summary>The time that the clients may need for their own pauses after the faults have ended.</summary>
    TimeSpan LongestPause { get; }

    /// <summary>The hosts that run nothing but Clerks, which are disposed at the end.</summary>
    IEnumerable<SimNode> ClerkHosts => [];

    /// <summary>Whether <see cref="Compact"/> works now.</summary>
    bool CanCompact => false;

    /// <summary>Whether <see cref="ChangePermissions"/> works now.</summary>
    bool CanChangePermissions => false;

    /// <summary>Starts the hosts of the clients.</summary>
    void Start();

    /// <summary>Starts a further client, which makes this workload's simplest writes and reads for a check.</summary>
    /// <param name="check">Decides when it calls, and times the calls.</param>
    void StartSteadyClient(AvailabilityCheck check);

    /// <summary>Lets the clients finish what they do, and begin nothing new.</summary>
    void Stop();

    /// <summary>
    /// Starts a new client that writes once and reads everything. The other clients have ended by then.
    /// </summary>
    /// <param name="name">The name of its host.</param>
    /// <returns>Says whether that client has ended.</returns>
    Func<bool> Visit(string name);

    /// <summary>Lets the clients give up the calls that a server may be working on.</summary>
    void CancelCalls(SimNode server)
    {
    }

    /// <summary>Lets a client change a key of the first group, and compact all history before that.</summary>
    void Compact(IDecisions choose)
    {
    }

    /// <summary>Lets an administrator take permissions from the users.</summary>
    void ChangePermissions()
    {
    }

    /// <summary>Allows a request of the operator's own Clerk to take effect. No check sees its answer.</summary>
    void Excuse(KvRequest request)
    {
    }

    /// <summary>Judges what the clients saw. The cluster has converged.</summary>
    void Judge();

    /// <summary>Adds the number of operations to the result.</summary>
    SeedResult Complete(SeedResult result);
}
