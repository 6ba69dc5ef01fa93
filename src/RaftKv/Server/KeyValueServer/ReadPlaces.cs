namespace RaftKv.Server;

/// <summary>A number of places for reads that have paused. Further reads wait in the order of their arrival.</summary>
internal sealed class ReadPlaces(int count)
{
    private readonly Queue<TaskCompletionSource> _waiting = [];

    public int Taken { get; private set; }

    public int Waiting => _waiting.Count;

    /// <returns>The wait for a place; <see langword="null"/> if one was free.</returns>
    public Task? Take()
    {
        if (Taken < count)
        {
            Taken++;
            return null;
        }

        var place = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _waiting.Enqueue(place);
        return place.Task;
    }

    public void Free()
    {
        if (_waiting.TryDequeue(out var next))
            next.SetResult();
        else
            Taken--;
    }
}
