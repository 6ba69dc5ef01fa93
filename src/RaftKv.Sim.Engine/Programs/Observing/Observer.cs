namespace RaftKv.Sim.Programs;

/// <summary>Passes each value of an observable to a method.</summary>
internal sealed class Observer<T>(Action<T> notice) : IObserver<T>
{
    public void OnNext(T value) => notice(value);

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }
}
