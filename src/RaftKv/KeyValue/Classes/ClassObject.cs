namespace RaftKv.KeyValue;

/// <summary>
/// One server's instance of a class, and the work that touches all of it: loading, upgrading, measuring and saving. The
/// <see cref="ClassWorker"/> does that work, and the loop uses the instance only while the worker is idle.
/// </summary>
internal sealed class ClassObject(IHostedClass hosted)
{
    /// <summary>A restart repeats each survey since the last snapshot, so a snapshot follows this many.</summary>
    private const int SurveysPerSnapshot = 8;

    private IHostedInstance? _instance;
    private int _surveys;

    public IHostedClass Class => hosted;

    public ClassWorker Worker { get; set; } = new();

    public IHostedInstance Instance => _instance ??= hosted.Create(HostedVersion.None);

    /// <summary>The last survey, with the length of a later snapshot.</summary>
    public StateSurvey Size { get; private set; } = new(0, 0, []);

    /// <summary>The most by which the state has grown since the last survey.</summary>
    public long GrowthBytes { get; private set; }

    /// <summary>Whether a command has run since the last survey.</summary>
    public bool HasChanged { get; private set; }

    /// <summary>Why no snapshot can replace the log; <see langword="null"/> if the last one could.</summary>
    public string? SnapshotProblem { get; private set; }

    /// <summary>The earliest timer. The loop may read it while the worker is busy.</summary>
    public PendingTimer? NextTimer { get; private set; }

    /// <summary>See <see cref="IHostedInstance.OldestReader"/>. The loop may read it at any time.</summary>
    public int OldestReader { get; private set; }

    public bool WantsSnapshot { get; private set; }

    /// <summary>The version that this leader cannot begin. The surveys say when to search again.</summary>
    public HostedVersion? Blocked { get; set; }

    public CallOutcome RunCommand(KvRequest request, CallInput input)
    {
        var outcome = Instance.Run(request, input);
        NextTimer = Instance.NextTimer;
        GrowthBytes += outcome.GrowthBytes;
        HasChanged = true;
        return outcome;
    }

    /// <exception cref="IOException">The state is whole, but this program cannot serve it.</exception>
    public void Load(ReadOnlyMemory<byte> state, HostedVersion version, string writer)
    {
        try
        {
            _instance = hosted.Load(state, version);
        }
        catch (InvalidDataException unfit)
        {
            throw new IOException($"{hosted.Name} cannot load the snapshot of {writer}: {unfit.Message}", unfit);
        }
        catch (IOException unfit) when (writer != hosted.Name)
        {
            throw NameWriter(unfit, writer);
        }
    }

    /// <summary>Adds the name of the stored class if it is another one. The directory may be the wrong one.</summary>
    public IOException NameWriter(IOException unfit, string writer) => writer == hosted.Name
        ? unfit
        : new IOException(
            $"The data belongs to the class {writer}, but this program has {hosted.Name}. Check the class and the "
            + $"directory. If you have only renamed the class: {unfit.Message}",
            unfit.InnerException);

    public void BeginLoad(ClassImage image, HostedVersion version, string writer)
    {
        Size = Size with { Bytes = image.Length };
        BeginSurvey(_ => { }, "the loading of a snapshot", before: () => Load(image.Join(), version, writer));
    }

    public void BeginUpgrade(
        HostedVersion version, bool isNew, bool convertsTimers, Action<IReadOnlyList<FieldHash>> hashed)
    {
        Blocked = null;
        BeginSurvey(
            hashed,
            $"the beginning of version {version.Number}",
            before: () => _instance = isNew ? hosted.Create(version) : Instance.Upgrade(version, convertsTimers));
    }

    /// <inheritdoc cref="IHostedInstance.FindObstacle"/>
    public Task<string?> FindObstacleAsync(HostedVersion version)
    {
        var found = new TaskCompletionSource<string?>();
        Worker.Add(() => Instance.FindObstacle(version), found.SetResult, $"the check for version {version.Number}");
        return found.Task;
    }

    public void BeginSurvey(Action<IReadOnlyList<FieldHash>> hashed, string cause, Action? before = null)
    {
        var blocked = Blocked;
        WantsSnapshot |= ++_surveys >= SurveysPerSnapshot || SnapshotProblem is not null;
        Worker.Add(
            () =>
            {
                before?.Invoke();
                return Try(() => Instance.Survey(blocked));
            },
            survey =>
            {
                SnapshotProblem = survey.Problem ?? SnapshotProblem;
                Size = survey.Value ?? new StateSurvey(Size.Bytes, Size.HeapBytes + GrowthBytes, []);
                NextTimer = Instance.NextTimer;
                OldestReader = Instance.OldestReader;
                GrowthBytes = 0;
                HasChanged = false;
                hashed(Size.Fields);
            },
            cause);
    }

    /// <summary>Encodes the state, and loads it once. Commands wait only for the encoding.</summary>
    /// <returns><see langword="null"/> if there is a <see cref="SnapshotProblem"/>.</returns>
    public async Task<ClassImage?> SaveAsync(HostedVersion version)
    {
        WantsSnapshot = false;
        _surveys = 0;
        var saved = new TaskCompletionSource<(ClassImage? Value, string? Problem)>();
        Worker.Add(
            () => Try(() => new ClassImage(Instance.Save(), Instance.OldestReader)),
            outcome =>
            {
                Size = Size with { Bytes = outcome.Value?.Length ?? Size.Bytes };
                saved.SetResult(outcome);
            },
            "a snapshot");
        var (image, problem) = await saved.Task;
        if (image is not null)
            await Worker.RunInParallelAsync(() => problem = Try(() => hosted.Load(image.Join(), version)).Problem);
        SnapshotProblem = problem;
        return problem is null ? image : null;
    }

    private static (T? Value, string? Problem) Try<T>(Func<T> work)
    {
        try
        {
            return (work(), null);
        }
        catch (Exception problem) when (problem is NotSupportedException or InvalidDataException)
        {
            return (default, problem.Message);
        }
    }
}
