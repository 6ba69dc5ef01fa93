using RaftKv.KeyValue;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// Lets only a few calls fail in each turn of the loop. A lost leader or connection ends thousands at once, and each
/// unwinds through several exceptions. They have a queue of their own, so the remaining watches go on meanwhile.
/// </summary>
internal sealed class EndingQueue(TurnShare share)
{
    /// <summary>The work of unwinding one side of a stream.</summary>
    private const int EndingWork = 200;

    private readonly Queue<Action> _waiting = [];

    /// <summary>Runs the step that lets a call fail as soon as there is room, which may be at once.</summary>
    public void Add(Action fail)
    {
        share.WhenRoom(Run, _waiting);

        void Run()
        {
            share.Spend(EndingWork);
            fail();
        }
    }

    /// <summary>Like <see cref="Add"/>, for a caller that is about to throw.</summary>
    public Task WaitAsync()
    {
        var room = new TaskCompletionSource();
        Add(room.SetResult);
        return room.Task;
    }
}
